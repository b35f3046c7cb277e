#include "shard/policy/resource_watch.h"

#include <optional>

#include "base/cpus.h"
#include "base/memory_limit.h"
#include "base/process_usage.h"

namespace martlet::shard {

void ResourceWatch::WatchMemory(base::MemoryGuard& memory, uint64_t now_ms) {
  if (!memory.IsDue(now_ms)) return;
  const uint64_t used_bytes = base::UsedMemory(memory.limit_bytes());
  const auto mib = [](uint64_t bytes) { return static_cast<unsigned long long>(bytes >> 20); };
  switch (memory.Judge(used_bytes)) {
    case base::MemoryGuard::Change::kNone:
      return;
    case base::MemoryGuard::Change::kShort:
      LOG_WARN(log_,
               "Short of memory: %llu of %llu MiB in use; refusing most new connections, "
               "subscriptions and stream messages until it is below %llu MiB",
               mib(used_bytes), mib(memory.limit_bytes()), mib(memory.enough_below()));
      return;
    case base::MemoryGuard::Change::kEnough:
      LOG_INFO(
          log_,
          "Memory is available again: %llu MiB in use; accepting connections and subscriptions",
          mib(used_bytes));
  }
}

void ResourceWatch::JudgeAffinity(uint64_t now_ns) {
  if (seat_.fixed || seat_.is_confined) return ReportCrowding(now_ns);
  if (seat_.allowed.size() < 2) return;
  const std::optional<uint64_t> waited_ns = cpu_wait_.Nanoseconds();
  if (!waited_ns) return;
  switch (affinity_.Judge(now_ns, *waited_ns)) {
    case Affinity::Change::kNone:
      return;
    case Affinity::Change::kPin:
      base::PinThisThread(seat_.cpu);
      return;
    case Affinity::Change::kLetGo:
      base::PinThisThread(seat_.allowed);
  }
  if (std::exchange(said_crowded_, true)) return;
  LOG_INFO(log_, "Shard %u leaves CPU %d for now: other threads need it", shard_, seat_.cpu);
}

void ResourceWatch::ReportCrowding(uint64_t now_ns) {
  if (said_crowded_) return;
  const uint64_t waited_ns = CpuWaitNs();
  said_crowded_ = affinity_.Judge(now_ns, waited_ns) == Affinity::Change::kLetGo;
  if (!said_crowded_) return;
  if (seat_.is_confined) {
    LOG_WARN(log_,
             "JetStream waits for the CPUs that the shards leave it: keep other programs off them, "
             "or use fewer shards or a profile that does not spin");
    return;
  }
  LOG_WARN(log_, "Shard %u stays on CPU %d although others want it: keep them off shard_cpus",
           shard_, seat_.cpu);
}

// The loop survives both; an operator should know that it had to. Each is said once.
void ResourceWatch::WatchLoop(const io::LoopStats& stats) {
  if (stats.buffers_exhausted.Get() > 0 && !std::exchange(said_buffers_exhausted_, true)) {
    LOG_INFO(log_, "Shard %u ran out of receive buffers for a moment; input waited", shard_);
  }
  if (stats.completion_overflows.Get() > 0 && !std::exchange(said_overflow_, true)) {
    LOG_WARN(log_, "Shard %u overflowed its completion queue; nothing was lost", shard_);
  }
}

}  // namespace martlet::shard
