// The checks irq.*, nic.* and net.*.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include "base/cpu_list.h"
#include "companion/doctor/checks.h"
#include "companion/doctor/settings.h"
#include "companion/doctor/threads.h"

namespace martlet::doctor {
namespace {

std::string DriverFile(const Exam& exam, const std::string& name) {
  return "/martlet/net/" + exam.card() + "/" + name;
}

// Nothing if the driver has no such setting.
std::optional<int64_t> DriverValue(Exam& exam, const std::string& name) {
  const std::string path = DriverFile(exam, name);
  if (exam.Text(path) == kUnsupported) return {};
  return exam.Number(path);
}

void SkipUnsupported(Exam& exam) {
  exam.Report(State::kSkipped, "the driver of " + exam.card() + " has no such setting");
}

void RaiseTo(Exam& exam, const std::string& path, int64_t value) {
  if (exam.Number(path) < value) exam.Set(path, std::to_string(value));
}

std::set<int64_t> InterruptsOfAllCards(Exam& exam) {
  std::set<int64_t> all;
  for (const std::string& card : exam.setup().cards) {
    exam.set_card(card);
    for (const int64_t interrupt : host::QueueInterrupts(exam)) all.insert(interrupt);
  }
  return all;
}

// How often each interrupt of a device has fired on the shards' CPUs.
std::map<int64_t, double> InterruptCounts(Exam& exam, const std::string& path) {
  const Texts lines = exam.Lines(path);
  const Texts header = host::Split(lines[0]);
  std::vector<size_t> columns;
  for (const int cpu : exam.setup().UsedCpus()) {
    const auto column = std::ranges::find(header, absl::StrCat("CPU", cpu));
    if (column == header.end()) exam.Nonsense(path);
    columns.push_back(static_cast<size_t>(column - header.begin()) + 1);
  }
  std::map<int64_t, double> counts;
  for (const std::string& line : lines) {
    const Texts words = host::Split(line, " :");
    const std::optional<int64_t> interrupt =
        words.empty() ? std::nullopt : host::ParseNumber(words[0]);
    if (!interrupt) continue;
    for (const size_t column : columns)
      counts[*interrupt] += static_cast<double>(exam.NumberAt(words, column, path));
  }
  return counts;
}

// Whether a column of softnet_stat changed on any CPU.
bool SoftnetGrows(Exam& exam, size_t column) {
  const auto values = [&](const std::string& path) {
    std::vector<int64_t> all;
    for (const std::string& line : exam.Lines(path))
      all.push_back(exam.NumberAt(host::Split(line), column, path, 16));
    return all;
  };
  const std::vector<int64_t> before = values("/proc/net/softnet_stat");
  return before != values("/later/proc/net/softnet_stat");
}

void BanFromIrqbalance(Exam& exam, Texts arguments, const std::set<int64_t>& interrupts) {
  std::erase(arguments, "--foreground");  // its unit adds this
  for (const int64_t interrupt : interrupts)
    arguments.push_back(absl::StrCat("--banirq=", interrupt));
  const std::string line = absl::StrJoin(arguments, " ");
  if (line.find_first_of("\"\\\n\x1b") != line.npos)
    exam.Fail("irqbalance has arguments that cannot be passed on");
  exam.Set(kIrqbalanceEnvironment, "IRQBALANCE_ARGS=\"" + line + "\"");
  exam.Set(kIrqbalanceDropIn, absl::StrCat("[Service]\nEnvironmentFile=-", kIrqbalanceEnvironment));
}

}  // namespace

void CheckOtherInterrupts(Exam& exam) {
  const std::set<int64_t> ours = InterruptsOfAllCards(exam);
  std::map<int64_t, double> before = InterruptCounts(exam, "/proc/interrupts");
  const bool movable = host::HasSpareCpus(exam);
  double rate = 0;
  for (const auto& [interrupt, count] : InterruptCounts(exam, "/later/proc/interrupts")) {
    if (ours.contains(interrupt) || count <= before[interrupt]) continue;
    rate += count - before[interrupt];
    if (movable)
      exam.Set(host::InterruptFile(interrupt, "smp_affinity_list"),
               base::FormatCpuList(exam.setup().control_cpus));
  }
  exam.Report(Grade(rate > 1000, rate > 10),
              absl::StrCat("other devices interrupt the shards ", rate, " times a second"));
}

void CheckIrqbalance(Exam& exam) {
  const std::vector<int64_t> pids = ProcessesNamed(exam, "irqbalance");
  if (pids.empty()) return exam.Report(State::kGood, "irqbalance does not run");
  // Any user can give a process this name, and its arguments would reach the real one.
  const std::string folder = absl::StrCat("/proc/", pids[0]);
  if (exam.Row(folder + "/status", "Uid:")[0] != "0") exam.Fail("irqbalance does not run as root");
  Texts arguments = host::Split(exam.Text(folder + "/cmdline"), std::string_view("\0", 1));
  if (arguments.empty()) return exam.Nonsense(folder + "/cmdline");
  arguments.erase(arguments.begin());
  std::set<int64_t> moved = InterruptsOfAllCards(exam);
  for (const int64_t banned : BannedInterrupts(arguments)) moved.erase(banned);
  if (moved.empty()) return exam.Report(State::kGood, "irqbalance leaves the cards alone");
  const bool mapped = std::ranges::all_of(exam.setup().cards, [&](const std::string& card) {
    Exam map = exam;
    map.set_card(card);
    host::CheckInterruptMap(map);
    return map.Conclude().state <= State::kGood;
  });
  exam.Report(Grade(mapped, true), mapped ? "irqbalance will undo the interrupt map"
                                          : "irqbalance moves the interrupts of the cards");
  BanFromIrqbalance(exam, std::move(arguments), moved);
}

void CheckQueues(Exam& exam) {
  const int64_t shards = exam.setup().shards();
  const std::string kind = DriverValue(exam, "combined-max").value_or(0) > 0 ? "combined" : "rx";
  const std::optional<int64_t> most = DriverValue(exam, kind + "-max");
  if (!most) return SkipUnsupported(exam);
  const int64_t queues = exam.Number(DriverFile(exam, kind));
  if (queues == 0 || queues > *most) exam.Nonsense(DriverFile(exam, kind));
  const std::string found =
      absl::StrCat("queues of ", exam.card(), ": ", queues, ", shards: ", shards);
  if (queues < shards && queues == *most)
    return exam.Report(State::kNote, found + "; the card has no more");
  exam.Report(Grade(queues < shards, queues != shards), found);
  exam.Set(DriverFile(exam, kind), std::to_string(std::min(shards, *most)));
}

void CheckCoalescing(Exam& exam) {
  const std::optional<int64_t> delay = DriverValue(exam, "rx-usecs");
  if (!delay) return SkipUnsupported(exam);
  const std::optional<int64_t> adaptive = DriverValue(exam, "adaptive-rx");
  const bool adapts = adaptive.value_or(0) != 0;
  const bool holds = adapts || *delay > 8;
  const std::string found = absl::StrCat(exam.card(), " holds messages back for up to ", *delay,
                                         " us", adapts ? ", or as it sees fit" : "");
  if (exam.setup().profile == Profile::kThroughput) {
    exam.Report(Grade(false, !holds),
                holds ? found : exam.card() + " interrupts for nearly every packet");
    return exam.Set(DriverFile(exam, adaptive ? "adaptive-rx" : "rx-usecs"), adaptive ? "1" : "50");
  }
  const bool matters = exam.setup().profile == Profile::kLatency;
  exam.Report(holds && !matters ? State::kNote : Grade(*delay > 50, holds), found);
  if (adapts) exam.Set(DriverFile(exam, "adaptive-rx"), "0");
  exam.Set(DriverFile(exam, "rx-usecs"), "0");
}

void CheckDrops(Exam& exam) {
  int64_t before = 0;
  int64_t after = 0;
  for (const char* name : {"statistics/rx_missed_errors", "statistics/rx_dropped"}) {
    before += exam.Number(exam.CardFile(name));
    after += exam.Number("/later" + exam.CardFile(name));
  }
  if (after <= before)
    return exam.Report(Grade(false, before > 0),
                       absl::StrCat(exam.card(), " has dropped ", before, " packets since boot"));
  exam.Report(State::kBad,
              absl::StrCat(exam.card(), " drops ", after - before, " packets a second"));
  // Only now, because a larger ring no longer fits the cache.
  if (const std::optional<int64_t> most = DriverValue(exam, "ring-max"))
    RaiseTo(exam, DriverFile(exam, "ring"), std::min<int64_t>(*most, 4096));
}

void CheckCardNode(Exam& exam) {
  const std::string path = exam.CardFile("device/numa_node");
  const std::map<int64_t, Cpus> nodes = host::Nodes(exam);
  if (nodes.size() == 1) return exam.Report(State::kGood, "the host has one node");
  if (exam.Text(path) == "-1")
    return exam.Fail("the firmware does not tell the node of " + exam.card());
  const auto node = nodes.find(exam.Number(path));
  if (node == nodes.end()) return exam.Nonsense(path);
  const Cpus far = host::Without(exam.setup().UsedCpus(), node->second);
  exam.Report(
      Grade(!far.empty(), false),
      absl::StrCat(exam.card(), " is on node ", node->first,
                   far.empty() ? ", like the shards" : ", unlike CPUs ", base::FormatCpuList(far)));
  exam.Advise("# choose shard_cpus among " + base::FormatCpuList(node->second));
}

void CheckReceiveSteering(Exam& exam) {
  const Texts queues = host::Queues(exam, "rx-");
  const bool needed = queues.size() < exam.setup().UsedCpus().size();
  const Cpus wanted = needed ? exam.setup().UsedCpus() : Cpus();
  for (const std::string& queue : queues) {
    if (exam.CpuMask(queue + "/rps_cpus") == wanted) continue;
    exam.Report(
        State::kBad,
        exam.card() +
            (needed ? " has too few queues, and RPS does not spread its packets over the shards"
                    : " has enough queues, but RPS moves its packets"));
    exam.Set(queue + "/rps_cpus", host::FormatCpuMask(wanted));
    if (needed) RaiseTo(exam, queue + "/rps_flow_cnt", 4096);
  }
  // Only the first network namespace has the table of RFS.
  const std::string flows = "/proc/sys/net/core/rps_sock_flow_entries";
  if (needed && exam.Has(flows)) RaiseTo(exam, flows, 32768);
  exam.Report(State::kGood, absl::StrCat("RPS is ", needed ? "on" : "off", " for ", exam.card()));
}

void CheckSendSteering(Exam& exam) {
  const Texts queues = host::Queues(exam, "tx-");
  if (queues.size() <= 1) return exam.Report(State::kSkipped, exam.card() + " has one send queue");
  const Cpus& shards = exam.setup().shard_cpus;
  for (size_t queue = 0; queue < queues.size(); ++queue) {
    const std::string path = queues[queue] + "/xps_cpus";
    const Cpus now = exam.CpuMask(path);
    Cpus wanted = host::Without(now, shards);
    for (size_t shard = queue; shard < shards.size(); shard += queues.size())
      wanted.push_back(shards[shard]);
    if (host::FormatCpuMask(wanted) == host::FormatCpuMask(now)) continue;
    exam.Report(State::kWarn,
                "the send queues of " + exam.card() + " are not divided among the shards");
    exam.Set(path, host::FormatCpuMask(wanted));
  }
  exam.Report(State::kGood, "the send queues of " + exam.card() + " are divided among the shards");
}

void CheckDeferredInterrupts(Exam& exam) {
  if (!exam.setup().busy_poll) return exam.Report(State::kSkipped, "busy_poll is off");
  for (const auto& [name, value] :
       {std::pair("napi_defer_hard_irqs", "100"), std::pair("gro_flush_timeout", "200000")}) {
    if (exam.Number(exam.CardFile(name)) > 0) continue;
    exam.Report(State::kWarn, exam.card() + " interrupts shards that poll it");
    exam.Set(exam.CardFile(name), value);
  }
  exam.Report(State::kGood, exam.card() + " defers its interrupts");
}

void CheckEnergySaving(Exam& exam) {
  const std::optional<int64_t> on = DriverValue(exam, "eee");
  if (!on) return SkipUnsupported(exam);
  exam.Report(Grade(*on != 0, false), "the link of " + exam.card() +
                                          (*on != 0 ? " sleeps between packets" : " stays awake"));
  exam.Set(DriverFile(exam, "eee"), "0");
}

void CheckSoftirqs(Exam& exam) {
  constexpr size_t kDropped = 1, kSqueezed = 2;
  if (SoftnetGrows(exam, kDropped)) {
    exam.Report(State::kBad, "the kernel drops received packets");
    RaiseTo(exam, "/proc/sys/net/core/netdev_max_backlog", 8192);
  }
  if (SoftnetGrows(exam, kSqueezed)) {
    exam.Report(State::kWarn, "the kernel postpones received packets");
    RaiseTo(exam, "/proc/sys/net/core/netdev_budget", 600);
  }
  exam.Report(State::kGood, "the kernel keeps up with received packets");
}

void CheckBacklog(Exam& exam) {
  int64_t least = INT64_MAX;
  for (const char* path :
       {"/proc/sys/net/core/somaxconn", "/proc/sys/net/ipv4/tcp_max_syn_backlog"}) {
    least = std::min(least, exam.Number(path));
    RaiseTo(exam, path, 4096);
  }
  exam.Report(Grade(least < 1024, least < 4096), absl::StrCat(least, " new connections can wait"));
}

void CheckSlowStart(Exam& exam) {
  const std::string path = "/proc/sys/net/ipv4/tcp_slow_start_after_idle";
  const bool on = exam.Number(path) != 0;
  exam.Report(Grade(false, on),
              on ? "TCP starts slowly after each pause" : "TCP keeps its speed after a pause");
  exam.Set(path, "0");
}

}  // namespace martlet::doctor
