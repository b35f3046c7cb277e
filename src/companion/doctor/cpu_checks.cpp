// The checks cpu.* and sched.*.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>

#include "base/cpu_list.h"
#include "companion/doctor/checks.h"
#include "companion/doctor/threads.h"

namespace martlet::doctor {
namespace {

// In CPUs; 0: none.
double QuotaOf(Exam& exam, const std::string& group) {
  std::string path = group + "/cpu.max";
  Texts words;
  if (exam.Has(path)) {
    words = exam.Row(path, "");
  } else {
    path = group + "/cpu.cfs_quota_us";
    if (!exam.Has(path)) return 0;
    words = {exam.Text(path), exam.Text(group + "/cpu.cfs_period_us")};
  }
  if (words[0] == "max" || words[0] == "-1") return 0;
  const int64_t quota = exam.NumberAt(words, 0, path);
  const int64_t period = exam.NumberAt(words, 1, path);
  if (quota > 0 && period > 0) return static_cast<double>(quota) / static_cast<double>(period);
  exam.Nonsense(path);
  return 0;
}

struct TimeShares {
  double busy = 0;
  double stolen = 0;
};

// Between the two samples of /proc/stat.
TimeShares SharesOf(Exam& exam, int cpu) {
  constexpr size_t kIdle = 3, kIoWait = 4, kSteal = 7;
  const std::string label = absl::StrCat("cpu", cpu, " ");
  const Texts before = exam.Row("/proc/stat", label);
  const Texts after = exam.Row("/later/proc/stat", label);
  std::array<double, kSteal + 1> ticks{};
  double total = 0;
  for (size_t i = 0; i < ticks.size(); ++i) {
    ticks[i] = static_cast<double>(exam.NumberAt(after, i, "/later/proc/stat") -
                                   exam.NumberAt(before, i, "/proc/stat"));
    total += ticks[i];
  }
  if (total > 0) return {1 - (ticks[kIdle] + ticks[kIoWait]) / total, ticks[kSteal] / total};
  exam.Fail("/proc/stat: no time passed between the samples");
  return {};
}

constexpr char kResumeLatency[] = "power/pm_qos_resume_latency_us";

int64_t DeepestSleepMicroseconds(Exam& exam, int cpu) {
  // "n/a" allows no latency at all, and 0 any.
  const std::string limit_path = host::CpuFile(cpu, kResumeLatency);
  if (exam.Text(limit_path) == "n/a") return 0;
  const int64_t limit = exam.Number(limit_path);
  int64_t deepest = 0;
  for (const std::string& state : exam.Names(host::CpuFile(cpu, "cpuidle"), "state")) {
    const std::string folder = host::CpuFile(cpu, "cpuidle/" + state);
    const int64_t latency = exam.Number(folder + "/latency");
    if (exam.Choice(folder + "/disable", "0 1") == "0" && (limit == 0 || latency <= limit))
      deepest = std::max(deepest, latency);
  }
  return deepest;
}

}  // namespace

void CheckQuota(Exam& exam) {
  const Texts groups = host::ControlGroups(exam, "cpu");
  if (!exam.HasFolder(groups.back())) exam.Fail(groups.back() + " is not mounted");
  for (const std::string& group : groups) {
    const double quota = QuotaOf(exam, group);
    if (quota == 0) continue;
    const std::string stat = group + "/cpu.stat";
    const int64_t throttled = exam.NumberAt(exam.Row(stat, "nr_throttled "), 0, stat);
    exam.Report(
        Grade(throttled > 0 || quota < static_cast<double>(exam.setup().shards() + 1), true),
        absl::StrCat("a quota of ", quota, " CPUs, throttled ", throttled, " times"));
  }
  exam.Report(State::kGood, "no quota");
  exam.Advise("systemctl set-property --runtime martlet-server CPUQuota=");
}

void CheckSteal(Exam& exam) {
  const Cpus cpus = exam.setup().UsedCpus();
  double percent = 0;
  for (const int cpu : cpus)
    percent += 100 * SharesOf(exam, cpu).stolen / static_cast<double>(cpus.size());
  exam.Report(Grade(percent >= 2, percent >= 0.1),
              absl::StrFormat("the hypervisor takes %.1f %% of the time", percent));
  exam.Advise("# ask the owner of the host for dedicated, pinned CPUs");
}

void CheckIdleStates(Exam& exam) {
  const std::string driver = "/sys/devices/system/cpu/cpuidle/current_driver";
  if (exam.Text(driver) == "none")
    return exam.Report(State::kGood, "the kernel uses no sleep states");
  int64_t deepest = 0;
  for (const int cpu : exam.setup().UsedCpus()) {
    const int64_t latency = DeepestSleepMicroseconds(exam, cpu);
    if (latency > 2) exam.Set(host::CpuFile(cpu, kResumeLatency), "2");
    deepest = std::max(deepest, latency);
  }
  const std::string found = absl::StrCat("a sleeping CPU wakes in up to ", deepest, " us");
  if (deepest > 2 && exam.setup().profile == Profile::kLatency)
    return exam.Report(State::kNote, found + ", but these shards never sleep");
  exam.Report(Grade(deepest > 50, deepest > 2), found);
}

void CheckSiblings(Exam& exam) {
  const Cpus used = exam.setup().UsedCpus();
  Cpus one_per_core;
  for (const int cpu : used) {
    const Cpus siblings =
        host::Without(exam.CpuList(host::CpuFile(cpu, "topology/thread_siblings_list")), {cpu});
    if (host::Shared(siblings, one_per_core).empty()) one_per_core.push_back(cpu);
    for (const int sibling : siblings) {
      if (host::Contains(used, sibling)) {
        exam.Report(State::kBad,
                    absl::StrCat("the shards on CPUs ", cpu, " and ", sibling, " share a core"));
      } else if (SharesOf(exam, sibling).busy > 0.05) {
        exam.Report(State::kWarn,
                    absl::StrCat("CPU ", sibling, " is busy and shares a core with CPU ", cpu));
        // Left to the operator: it moves interrupts and threads in ways that no journal restores.
        exam.Advise("echo 0 > " + host::CpuFile(sibling, "online"));
      }
    }
  }
  if (one_per_core != used)
    exam.Advise("# configure shard_cpus: \"" + base::FormatCpuList(one_per_core) + "\"");
  exam.Report(State::kGood, "each shard has a core to itself");
}

void CheckTick(Exam& exam) {
  const Cpus used = exam.setup().UsedCpus();
  const Cpus ticking = host::Without(used, exam.CpuListOrNone("/sys/devices/system/cpu/nohz_full"));
  if (ticking.empty()) return exam.Report(State::kGood, "no timer tick");
  exam.Report(State::kWarn, "the timer tick interrupts CPUs " + base::FormatCpuList(ticking));
  const std::string list = base::FormatCpuList(used);
  if (host::HasSpareCpus(exam))
    exam.AdviseLasting(absl::StrCat("# boot with nohz_full=", list, " rcu_nocbs=", list));
}

void CheckBoost(Exam& exam) {
  const std::string intel = "/sys/devices/system/cpu/intel_pstate/no_turbo";
  const std::string path = exam.Has(intel) ? intel : "/sys/devices/system/cpu/cpufreq/boost";
  const char* off = path == intel ? "1" : "0";
  if (exam.Choice(path, "0 1") == off) return exam.Report(State::kGood, "off");
  exam.Report(State::kNote, "turbo is on, which makes benchmarks drift");
  exam.Set(path, off);
}

void CheckScheduler(Exam& exam) {
  if (exam.Names("/sys/kernel", "sched_ext").empty())
    return exam.Report(State::kSkipped, "the kernel has no sched_ext");
  if (exam.Choice("/sys/kernel/sched_ext/state", "disabled disabling enabling enabled") ==
      "disabled")
    return exam.Report(State::kGood, "the kernel's own scheduler");
  // A loaded scheduler has a folder there; all else is files.
  std::string name;
  for (const std::string& entry : exam.Names("/sys/kernel/sched_ext")) {
    const std::string folder = "/sys/kernel/sched_ext/" + entry;
    if (name.empty() && exam.CanList(folder)) name = exam.Text(folder + "/ops");
  }
  if (name.empty()) exam.Nonsense("/sys/kernel/sched_ext");
  exam.Report(State::kWarn, "the scheduler is " + name);
  exam.Advise("systemctl stop scx");
  exam.AdviseLasting("systemctl disable scx");
}

void CheckRealtimeThreads(Exam& exam) {
  const host::Setup& setup = exam.setup();
  for (const Thread& thread : ReadThreads(exam)) {
    if (!thread.realtime || thread.pid == setup.pid ||
        !host::Contains(setup.shard_cpus, thread.cpu))
      continue;
    exam.Report(State::kBad, absl::StrCat(thread.name, " (", thread.tid,
                                          ") has real-time priority on CPU ", thread.cpu));
    if (!host::HasSpareCpus(exam)) return;
    exam.Advise(
        absl::StrCat("taskset -pc ", base::FormatCpuList(setup.control_cpus), " ", thread.tid));
  }
  exam.Report(State::kGood, "no real-time threads of other programs");
}

void CheckWorkqueues(Exam& exam) {
  const std::string path = "/sys/devices/virtual/workqueue/cpumask";
  const Cpus cpus = exam.CpuMask(path);
  if (cpus.empty()) exam.Nonsense(path);
  const Cpus shared = host::Shared(cpus, exam.setup().shard_cpus);
  if (shared.empty()) return exam.Report(State::kGood, "kernel work runs elsewhere");
  exam.Report(State::kWarn, "kernel work may run on CPUs " + base::FormatCpuList(shared));
  const Cpus rest = host::Without(cpus, shared);
  if (host::HasSpareCpus(exam))
    exam.Set(path, host::FormatCpuMask(rest.empty() ? exam.setup().control_cpus : rest));
}

}  // namespace martlet::doctor
