#include "host/quick_checks.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <absl/strings/str_cat.h>

#include "base/cpu_list.h"
#include "host/topology.h"

namespace martlet::host {
namespace {

// Isolated CPUs are missing from the affinity mask, but can be had if the cpuset has them.
Cpus CpusOfCpuset(Exam& exam) {
  Texts groups = ControlGroups(exam, "cpuset");
  // A server that is yet to start will not be in the slice of this shell.
  if (exam.setup().pid == 0) groups = {groups.back()};
  for (const std::string& group : groups) {
    for (const char* name : {"/cpuset.cpus.effective", "/cpuset.effective_cpus"}) {
      if (exam.Has(group + name)) return exam.CpuList(group + name);
    }
  }
  return exam.CpuList("/sys/devices/system/cpu/online");
}

bool HasOwnSlice(Exam& exam) {
  if (exam.setup().pid == 0) return exam.Has(kServerDropIn);
  return Mentions(ControlGroups(exam, "cpuset").front(), "/martlet.slice");
}

// The server's unit forbids netlink, so it cannot ask which card has an address.
Texts LikelyCards(const std::string& address, Tree& tree) {
  if (address.starts_with("127.") || address == "::1" || address == "localhost") return {};
  Texts cards = tree.List("/sys/class/net").value_or(Texts());
  std::erase_if(cards, [&](const std::string& card) {
    const std::string folder = "/sys/class/net/" + card;
    return !tree.List(folder + "/device").ok() ||
           tree.Read(folder + "/operstate").value_or("") != "up";
  });
  const bool everywhere = address.empty() || address == "0.0.0.0" || address == "::";
  return everywhere || cards.size() == 1 ? cards : Texts();
}

}  // namespace

bool HasSpareCpus(Exam& exam) {
  if (!exam.setup().control_cpus.empty()) return true;
  exam.Advise("# leave a CPU for other work: set shard_cpus");
  return false;
}

void CheckAllowedCpus(Exam& exam) {
  const Setup& setup = exam.setup();
  const Cpus allowed = setup.placed ? CpusOfCpuset(exam) : setup.affinity;
  if (const Cpus denied = Without(setup.UsedCpus(), allowed); !denied.empty()) {
    exam.Report(State::kBad, "the server may not use CPUs " + base::FormatCpuList(denied));
  }
  const int64_t count = std::ssize(allowed);
  exam.Report(Grade(count < setup.shards(), count == setup.shards()),
              absl::StrCat("CPUs: ", count, ", shards: ", setup.shards()));
  const Cpus online = exam.CpuList("/sys/devices/system/cpu/online");
  exam.Advise(online.size() > allowed.size()
                  ? "systemctl set-property --runtime martlet-server AllowedCPUs=" +
                        base::FormatCpuList(online)
                  : "# configure fewer shards than CPUs: set shard_cpus");
}

void CheckGovernor(Exam& exam) {
  for (const int cpu : exam.setup().UsedCpus()) {
    const std::string path = CpuFile(cpu, "cpufreq/scaling_governor");
    const std::string governor =
        exam.Choice(path, "performance powersave ondemand conservative schedutil userspace");
    if (governor == "performance") continue;
    // With these drivers the CPU scales by itself; otherwise powersave is the lowest frequency.
    const std::string driver = exam.Text(CpuFile(cpu, "cpufreq/scaling_driver"));
    const bool scales =
        governor != "powersave" || driver == "intel_pstate" || driver == "amd-pstate-epp";
    exam.Report(Grade(!scales, true), absl::StrCat("CPU ", cpu, " has the governor ", governor));
    exam.Set(path, "performance");
  }
  exam.Report(State::kGood, "performance");
}

void CheckIsolation(Exam& exam) {
  const Cpus used = exam.setup().UsedCpus();
  const Cpus open = Without(used, exam.CpuListOrNone("/sys/devices/system/cpu/isolated"));
  Texts intruders;
  for (const char* unit : {"system.slice", "user.slice", "init.scope"}) {
    const std::string path = absl::StrCat("/sys/fs/cgroup/", unit, "/cpuset.cpus");
    const Cpus cpus = exam.Has(path) ? exam.CpuListOrNone(path) : Cpus();
    if (cpus.empty() || !Shared(cpus, open).empty()) intruders.emplace_back(unit);
  }
  if (open.empty() || intruders.empty())
    return exam.Report(State::kGood, "other programs are kept off");
  exam.Report(State::kWarn, "other programs may run on CPUs " + base::FormatCpuList(open));
  if (!HasSpareCpus(exam)) return;
  exam.AdviseLasting("# or boot with isolcpus=managed_irq,domain," + base::FormatCpuList(used));
  // A server that is still in system.slice would lose its CPUs along with the others.
  if (!HasOwnSlice(exam))
    return exam.Advise(
        "martlet tune --apply --persist --only cpu.isolated && systemctl restart martlet-server");
  for (const std::string& unit : intruders)
    exam.Set("/martlet/allowed_cpus/" + unit, base::FormatCpuList(exam.setup().control_cpus));
}

void CheckClockSource(Exam& exam) {
  const std::string folder = "/sys/devices/system/clocksource/clocksource0/";
  const std::string current = exam.Text(folder + "current_clocksource");
  const Texts available = Split(exam.Text(folder + "available_clocksource"));
  if (!IsPlainName(current) || std::ranges::count(available, current) == 0)
    exam.Nonsense(folder + "current_clocksource");
  const Texts fast = Split("tsc kvm-clock arch_sys_counter hyperv_clocksource_tsc_page");
  exam.Report(Grade(std::ranges::count(fast, current) == 0, false),
              "the clock source is " + current);
  const auto better = std::ranges::find_first_of(fast, available);
  if (better == fast.end())
    return exam.Advise("dmesg | grep -i clocksource  # why the kernel offers no faster one");
  exam.Set(folder + "current_clocksource", *better);
  exam.AdviseLasting("# or boot with clocksource=" + *better);
}

void CheckInterruptMap(Exam& exam) {
  const Setup& setup = exam.setup();
  const std::vector<int64_t> interrupts = QueueInterrupts(exam);
  if (interrupts.empty())
    return exam.Report(State::kSkipped, exam.card() + " has no interrupts for its queues");
  // With too few queues, RPS spreads the packets, and no shard should do that for the others.
  const bool aside = std::ssize(interrupts) < setup.shards() && !setup.control_cpus.empty();
  const Cpus& targets = aside ? setup.control_cpus : setup.shard_cpus;
  const std::map<int64_t, Cpus> nodes = Nodes(exam);
  Cpus serving;
  for (size_t queue = 0; queue < interrupts.size(); ++queue) {
    const int wanted = targets[queue % targets.size()];
    const std::string path = InterruptFile(interrupts[queue], "smp_affinity_list");
    const std::string effective = InterruptFile(interrupts[queue], "effective_affinity_list");
    Cpus cpus = exam.CpuList(path);
    // A single CPU counts at once, although the kernel moves an interrupt only when it next fires.
    if (cpus.size() > 1 && exam.Has(effective)) cpus = exam.CpuList(effective);
    if (!Contains(serving, cpus[0])) serving.push_back(cpus[0]);
    exam.Set(path, std::to_string(wanted));
    if (cpus == Cpus{wanted}) continue;
    const bool near = std::ranges::any_of(nodes, [&](const auto& node) {
      return Contains(node.second, wanted) && Contains(node.second, cpus[0]);
    });
    exam.Report(Grade(!near, true), absl::StrCat("queue ", queue, " of ", exam.card(),
                                                 " interrupts CPU ", base::FormatCpuList(cpus),
                                                 near ? "" : " on another node", ", not ", wanted));
  }
  if (serving.size() == 1 && interrupts.size() > 1 && !Without(targets, {targets[0]}).empty()) {
    exam.Report(State::kBad,
                absl::StrCat("all queues of ", exam.card(), " interrupt CPU ", serving[0]));
  }
  exam.Report(State::kGood, "each queue of " + exam.card() + " interrupts the right CPU");
}

void CheckTransparentHugePages(Exam& exam) {
  const std::string folder = "/sys/kernel/mm/transparent_hugepage/";
  const std::string enabled = exam.Choice(folder + "enabled", "always madvise never");
  const std::string defrag =
      exam.Choice(folder + "defrag", "always defer defer+madvise madvise never");
  exam.Report(Grade(enabled != "never" && defrag == "always", enabled == "always"),
              absl::StrCat("transparent huge pages: ", enabled, ", defrag: ", defrag));
  if (enabled == "always") exam.Set(folder + "enabled", "madvise");
  if (defrag == "always") exam.Set(folder + "defrag", "madvise");
}

std::string StartWarning(const Options& options, const Cpus& affinity, int pid, Tree& tree) {
  const bool latency = options.profile == Profile::kLatency;
  if (!latency && options.tuning.shard_cpus.empty()) return "";
  Setup setup = SetupOf(options, affinity, tree);
  setup.pid = pid;
  const auto finds = [&](void (*check)(Exam&), const std::string& card = "") {
    Exam exam(tree, setup, card);
    check(exam);
    return exam.Conclude().state >= State::kWarn;
  };
  int count = finds(CheckAllowedCpus);
  if (!IsContainer(tree)) {
    count += finds(CheckClockSource) + finds(CheckTransparentHugePages);
    count += latency && finds(CheckIsolation);
    count += !IsVirtualMachine(tree) && finds(CheckGovernor);
    count += std::ranges::any_of(LikelyCards(options.host, tree), [&](const std::string& card) {
      return finds(CheckInterruptMap, card);
    });
  }
  if (count == 0) return "";
  return absl::StrCat(
      count, count == 1 ? " finding about this host costs" : " findings about this host cost",
      " latency: martlet doctor");
}

}  // namespace martlet::host
