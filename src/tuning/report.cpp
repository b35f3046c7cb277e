#include "tuning/report.h"

#include <cerrno>
#include <map>
#include <set>

#include "base/cpu_list.h"
#include "base/go_text.h"
#include "base/tuning_text.h"

namespace martlet::tuning {
namespace {

using base::TuningKey;
using Refusals = std::map<TuningKey, Refusal>;

Refusal ForbiddenCall(const std::string& call, int error) {
  return {base::GoErrno(error), "allow " + call + " in the unit or the container"};
}

Refusal PinRefusal(int error) {
  if (error != EINVAL) return ForbiddenCall("sched_setaffinity", error);
  return {"a CPU is offline or outside the cpuset", "choose other CPUs"};
}

Refusal LockRefusal(const base::MemoryLock& lock) {
  if (lock.limit_bytes == UINT64_MAX) return ForbiddenCall("mlockall", lock.error);
  const uint64_t kib = lock.limit_bytes >> 10U;
  return {
      "limit " + (kib < 1024 ? std::to_string(kib) + " KiB" : std::to_string(kib >> 10U) + " MiB"),
      "set LimitMEMLOCK=infinity in the unit"};
}

// The next two take from `got` what was refused, and add the reason to `refusals`.
void JudgeThreads(const Plan& plan, const Answers& answers, TuningOptions& got,
                  Refusals& refusals) {
  if (answers.shard_cpus_error != 0) {
    refusals[TuningKey::kShardCpus] = PinRefusal(answers.shard_cpus_error);
    got.shard_cpus.clear();
  }
  if (answers.control_cpus_error != 0) {
    refusals[TuningKey::kControlCpus] = PinRefusal(answers.control_cpus_error);
    got.control_cpus.clear();
  }
  if (plan.busy_poll_refusal || answers.busy_poll_error != 0) {
    refusals[TuningKey::kBusyPoll] = plan.busy_poll_refusal.value_or(
        Refusal{base::GoErrno(answers.busy_poll_error),
                "use Linux 6.9 or later with CONFIG_NET_RX_BUSY_POLL"});
    got.busy_poll = {};
  }
  if (answers.priority_error != 0) {
    refusals[TuningKey::kRealtimePriority] = {
        base::GoErrno(answers.priority_error),
        "set LimitRTPRIO=" + std::to_string(got.realtime_priority) +
            " and RestrictRealtime=no in the unit"};
    got.realtime_priority = 0;
  }
}

void JudgeMemory(const Machine& machine, const Answers& answers, TuningOptions& got,
                 Refusals& refusals) {
  if (answers.numa_error != 0) {
    refusals[TuningKey::kNumaMemory] = ForbiddenCall("set_mempolicy", answers.numa_error);
    got.numa_memory = NumaMemory::kAny;
  }
  if (answers.pool.refused != 0) {
    const std::string missing = std::to_string(answers.pool.refused);
    refusals[TuningKey::kHugePages] = {
        missing + " of " + std::to_string(answers.pool.wanted) + " reserved pages are missing",
        "raise the sysctl vm.nr_hugepages by " + missing};
    got.huge_pages = HugePages::kTry;
  }
  if (got.huge_pages == HugePages::kTry && !machine.transparent_huge_pages) {
    refusals.try_emplace(TuningKey::kHugePages,
                         Refusal{"transparent huge pages are off",
                                 "echo madvise > /sys/kernel/mm/transparent_hugepage/enabled"});
    got.huge_pages = HugePages::kOff;
  }
  if (answers.lock.error != 0) {
    refusals[TuningKey::kLockMemory] = LockRefusal(answers.lock);
    got.lock_memory = false;
  }
}

std::string NodesText(const TuningOptions& got, const Machine& machine) {
  if (machine.nodes.size() < 2) return {};
  std::string text = "; ";
  for (const Card& card : machine.cards) {
    if (card.node >= 0) text += card.name + " on node " + std::to_string(card.node) + ", ";
  }
  std::set<int> nodes;
  for (const int cpu : got.shard_cpus) nodes.insert(machine.NodeOf(cpu));
  if (got.numa_memory == NumaMemory::kAny || nodes.empty()) return text + "memory on any node";
  return text + (nodes.size() == 1 ? "memory on node " : "memory on nodes ") +
         base::FormatCpuList(std::vector<int>(nodes.begin(), nodes.end()));
}

std::string CpusLine(const TuningOptions& got, const Machine& machine, unsigned shards) {
  const auto on = [](const std::vector<int>& cpus) {
    return " on " + (cpus.empty() ? "any" : base::FormatCpuList(cpus));
  };
  std::string line = shards == 1 ? "CPUs: shard 0" : "CPUs: shards 0-" + std::to_string(shards - 1);
  line += on(got.shard_cpus);
  if (got.realtime_priority != 0) {
    line += " with real-time priority " + std::to_string(got.realtime_priority);
  }
  return line + ", control" + on(got.control_cpus) + NodesText(got, machine);
}

std::string NetworkLine(const TuningOptions& got, const SteeringChoice& steering) {
  std::string line = "Busy polling: ";
  line += got.busy_poll.count() == 0 ? "off" : base::TuningText(TuningKey::kBusyPoll, got);
  if (steering.by != shard::SteerBy::kLoad)
    return line + "; connections go where their packets arrive";
  line += "; connections are placed by load";
  return steering.why.empty() ? line : line + " (" + steering.why + ")";
}

std::string MemoryLine(const TuningOptions& got, const base::PoolPages& pool) {
  std::string line = got.lock_memory ? "Memory: locked" : "Memory: not locked";
  if (got.huge_pages == HugePages::kOff) return line;
  return line + "; buffers, rings and index in " +
         (got.huge_pages == HugePages::kTry ? "transparent"
                                            : std::to_string(pool.wanted) + " reserved") +
         " huge pages";
}

std::string Warning(TuningKey key, const Refusal& refusal, const TuningOptions& got) {
  const bool tries = key == TuningKey::kHugePages && got.huge_pages == HugePages::kTry;
  const char* instead = tries ? ", running as with \"try\"" : ", running without";
  return std::string(base::TuningName(key)) + " refused (" + refusal.reason + ")" +
         (got.tuning_required ? "" : instead) + ": " + refusal.remedy;
}

}  // namespace

Report MakeReport(const TuningOptions& wanted, const Machine& machine, const Plan& plan,
                  const SteeringChoice& steering, const Answers& answers) {
  TuningOptions got = wanted;
  got.shard_cpus = plan.ShardCpus();
  got.control_cpus = plan.control_cpus.empty() ? machine.cpus : plan.control_cpus;
  if (steering.by == shard::SteerBy::kLoad) got.steer_connections = SteerConnections::kOff;
  Refusals refusals;
  JudgeThreads(plan, answers, got, refusals);
  JudgeMemory(machine, answers, got, refusals);

  Report report = {.lines = {CpusLine(got, machine, plan.shards)}};
  if (!wanted.shard_cpus.empty() || wanted.busy_poll.count() != 0) {
    report.lines.push_back(NetworkLine(got, steering));
  }
  if (got.lock_memory || got.huge_pages != HugePages::kOff) {
    report.lines.push_back(MemoryLine(got, answers.pool));
  }
  for (size_t index = 0; index < base::kTuningKeyCount; ++index) {
    const auto key = static_cast<TuningKey>(index);
    report.outcomes.push_back({.key = base::TuningName(key),
                               .wanted = base::TuningText(key, wanted),
                               .got = base::TuningText(key, got),
                               .why = key == TuningKey::kSteerConnections ? steering.why : ""});
  }
  for (const auto& [key, refusal] : refusals) {
    report.outcomes[static_cast<size_t>(key)].why = refusal.reason + ": " + refusal.remedy;
    report.warnings.push_back(Warning(key, refusal, got));
  }
  return report;
}

}  // namespace martlet::tuning
