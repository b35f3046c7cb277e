#include "companion/doctor/check_table.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/doctor/checks.h"
#include "companion/doctor/settings.h"

namespace martlet::doctor {
namespace {

// clang-format off
constexpr Check kChecks[] = {
  {"cpu.quota", CheckQuota, kInUnit,
   "no CPU quota", "a throttled server stands still until the next period", {1000, 100000}},
  {"cpu.allowed", host::CheckAllowedCpus, kNotInReports,
   "more CPUs than shards", "threads that share a CPU wait for each other", {1000, 4000}},
  {"cpu.steal", CheckSteal, kGuestOnly | kSampled,
   "less than 0.1 % stolen time", "other guests run in place of a shard", {100, 30000}},
  {"cpu.governor", host::CheckGovernor, kMetalOnly | kHostWide,
   "the governor performance", "after a pause the CPU runs at as little as half speed", {}},
  {"cpu.idle", CheckIdleStates, kMetalOnly | kHostWide,
   "no sleep state slower than 2 us", "a message waits for its CPU to wake", {30, 400}},
  {"cpu.siblings", CheckSiblings, kMetalOnly | kSampled,
   "idle hyper-threads beside the shards", "a busy sibling takes a third of the speed", {}},
  {"cpu.isolated", host::CheckIsolation, kForLatency | kHostWide,
   "no other programs on the shards' CPUs", "a shard waits while they run", {10, 4000}},
  {"cpu.tick", CheckTick, kForLatency | kMetalOnly | kHostWide,
   "nohz_full on the shards' CPUs", "the tick comes 100 to 1000 times a second", {1, 5}},
  {"cpu.clock", host::CheckClockSource, kHostWide,
   "a clock that needs no system call", "a shard reads the clock in each turn", {1, 3}},
  {"cpu.boost", CheckBoost, kMetalOnly | kHostWide,
   "turbo off, for benchmarks", "figures drift by 10 to 20 % with the temperature", {}},
  {"sched.ext", CheckScheduler, kHostWide,
   "no sched_ext scheduler", "its rules may keep a shard waiting", {10, 4000}},
  {"sched.fifo", CheckRealtimeThreads, kHostWide,
   "no real-time threads on the shards' CPUs", "they run first, as long as they like", {}},
  {"sched.workqueue", CheckWorkqueues, kForLatency | kHostWide,
   "kernel work on other CPUs", "each piece of work displaces a shard", {10, 100}},
  {"irq.map", host::CheckInterruptMap, kHostWide | kEachCard,
   "queue i interrupts the CPU of shard i", "each packet crosses to another CPU", {2, 5}},
  {"irq.others", CheckOtherInterrupts, kForLatency | kHostWide | kSampled,
   "at most 10 other interrupts a second", "each one stops a shard", {1, 10}},
  {"irq.balance", CheckIrqbalance, kHostWide,
   "irqbalance leaves the cards alone", "it rewrites the interrupt map every 10 s", {}},
  {"nic.queues", CheckQueues, kHostWide | kEachCard,
   "as many queues as shards", "packets reach a shard through another CPU", {2, 5}},
  {"nic.coalesce", CheckCoalescing, kHostWide | kEachCard,
   "at most 8 us, not adaptive; the reverse for throughput",
   "coalescing delays lone messages and saves interrupts", {8, 250}},
  {"nic.drops", CheckDrops, kHostWide | kEachCard | kSampled,
   "no dropped packets", "TCP must send a lost packet again", {1000, 200000}},
  {"nic.node", CheckCardNode, kMetalOnly | kEachCard,
   "card and shards on one NUMA node", "each message crosses between nodes", {1, 2}},
  {"nic.rps", CheckReceiveSteering, kHostWide | kEachCard,
   "RPS only with fewer queues than shards", "packets are processed on the wrong CPU", {2, 5}},
  {"nic.xps", CheckSendSteering, kHostWide | kEachCard,
   "a send queue for each shard", "shards wait for the lock of a shared queue", {0.1, 1}},
  {"nic.defer", CheckDeferredInterrupts, kHostWide | kEachCard,
   "deferred interrupts with busy_poll", "interrupts compete with the polling", {1, 3}},
  {"nic.eee", CheckEnergySaving, kForLatency | kMetalOnly | kHostWide | kEachCard,
   "Energy-Efficient Ethernet off", "a packet waits for the link to wake", {5, 20}},
  {"net.softirq", CheckSoftirqs, kHostWide | kSampled,
   "no packets postponed or dropped", "they wait for a kernel thread or a resend", {1000, 4000}},
  {"net.backlog", CheckBacklog, 0,
   "room for 4096 new connections", "a client whose SYN is dropped retries after 1 s", {1e6, 3e6}},
  {"net.idle", CheckSlowStart, 0,
   "no slow start after a pause", "a burst above 14 KB takes extra round trips", {}},
  {"limit.files", CheckFileLimit, kInUnit,
   "over 1000 files beyond max_connections", "clients are refused", {}},
  {"limit.memlock", CheckLockLimit, kInUnit,
   "no limit on locked memory", "rings and lock_memory count against it", {}},
  {"mem.thp", host::CheckTransparentHugePages, kHostWide,
   "transparent huge pages only on request", "a page fault clears or compacts 2 MiB", {100, 10000}},
  {"mem.huge", CheckHugePagePool, kHostWide,
   "17 reserved huge pages for each shard", "small pages cost 1 to 5 % more CPU time", {}},
  {"mem.numa", CheckNumaMemory, kHostWide,
   "no NUMA balancing, 95 % of the memory local", "moving pages causes page faults", {1, 5}},
  {"mem.swap", CheckSwap, 0,
   "no swap, or unused with swappiness 1", "a shard waits for the disk", {100, 10000}},
  {"ring.allowed", CheckRingAllowed, 0,
   "io_uring is allowed", "epoll needs a system call for each poll", {}},
  {"ring.modes", CheckRingModes, 0,
   "all modes of io_uring", "older modes cost up to 25 % more CPU time", {}},
  {"host.clock", CheckTimeKeeping, kHostWide | kNotInReports,
   "a clock within 1 ms", "one-way figures between hosts are wrong by its error", {}},
  {"host.mitigations", CheckMitigations, kNotInReports,
   "nothing: leave them on", "they slow each system call", {0.1, 0.5}},
};
// clang-format on

bool Selects(const std::string& name, const Check& check) {
  return name == check.id || std::string_view(check.id).starts_with(name + ".");
}

template <class T>
void AddMissing(const std::vector<T>& from, std::vector<T>& to) {
  for (const T& one : from) {
    if (std::ranges::count(to, one) == 0) to.push_back(one);
  }
}

// The worst cards speak for all; the remedies add up.
void Merge(const host::Finding& one, host::Finding& all) {
  if (all.found.empty() || one.state > all.state) {
    all.state = one.state;
    all.found = one.found;
  } else if (one.state == all.state && one.found != all.found) {
    all.found += "; " + one.found;
  }
  AddMissing(one.changes, all.changes);
  AddMissing(one.advice, all.advice);
  AddMissing(one.lasting_advice, all.lasting_advice);
}

}  // namespace

absl::StatusOr<Checks> SelectChecks(const Texts& only) {
  for (const std::string& name : only) {
    if (std::ranges::none_of(kChecks, [&](const Check& check) { return Selects(name, check); })) {
      return absl::InvalidArgumentError("no check or group is called \"" + name +
                                        "\"; see martlet doctor --list");
    }
  }
  Checks checks;
  for (const Check& check : kChecks) {
    if (only.empty() ||
        std::ranges::any_of(only, [&](const std::string& name) { return Selects(name, check); }))
      checks.push_back(&check);
  }
  return checks;
}

bool NeedSamples(const Checks& checks) {
  return std::ranges::any_of(checks, [](const Check* check) { return check->is(kSampled); });
}

Examiner::Examiner(host::Tree& tree, const host::Setup& setup, bool host_is_mine)
    : tree_(tree),
      setup_(setup),
      virtual_(host::IsVirtualMachine(tree)),
      contained_(host::IsContainer(tree) && !host_is_mine) {}

const char* Examiner::ReasonToSkip(const Check& check) const {
  if (check.is(kMetalOnly) && virtual_) return "in a virtual machine";
  if (check.is(kGuestOnly) && !virtual_) return "no virtual machine";
  if (check.is(kHostWide) && contained_) return "in a container";
  if (check.is(kEachCard) && setup_.cards.empty()) return "the server listens on no network card";
  return nullptr;
}

host::Finding Examiner::Run(const Check& check) const {
  if (const char* reason = ReasonToSkip(check)) return {State::kSkipped, reason};
  host::Finding finding;
  for (const std::string& card : check.is(kEachCard) ? setup_.cards : Texts{""}) {
    Exam exam(tree_, setup_, card);
    check.run(exam);
    Merge(exam.Conclude(), finding);
  }
  if (check.is(kForLatency) && setup_.profile != Profile::kLatency && finding.state >= State::kWarn)
    finding.state = State::kNote;
  std::erase_if(finding.changes, [this](const host::Change& change) {
    const absl::StatusOr<std::string> now = tree_.Read(change.path);
    return now.ok() && Canonical(change.path, *now) == change.value;
  });
  return finding;
}

std::vector<Result> Examiner::Run(const Checks& checks) const {
  std::vector<Result> results;
  results.reserve(checks.size());
  for (const Check* check : checks) results.push_back({check, Run(*check)});
  return results;
}

}  // namespace martlet::doctor
