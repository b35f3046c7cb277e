#include "shard/client/steering.h"

#include <algorithm>

namespace martlet::shard {

std::optional<unsigned> Steering::ShardFor(const io::Arrival& arrival) {
  const std::optional<unsigned> on_cpu = ShardOn(arrival.cpu);
  if (by_ != SteerBy::kQueue || arrival.queue == 0) return on_cpu;
  // Slots fill from the front, so two shards that meet the same new queue compete for one slot.
  for (std::atomic<uint64_t>& slot : owners_) {
    uint64_t entry = slot.load(std::memory_order_relaxed);
    if (entry == 0) {
      const unsigned owner = on_cpu ? *on_cpu : ShardWithFewestQueues();
      const uint64_t claim = uint64_t{arrival.queue} << 32U | owner;
      if (slot.compare_exchange_strong(entry, claim, std::memory_order_relaxed)) return owner;
    }
    if (entry >> 32U == arrival.queue) return static_cast<uint32_t>(entry);
  }
  return on_cpu;
}

std::optional<unsigned> Steering::ShardOn(int cpu) const {
  const auto found = std::find(cpus_.begin(), cpus_.end(), cpu);
  if (found == cpus_.end()) return std::nullopt;
  return static_cast<unsigned>(found - cpus_.begin());
}

unsigned Steering::ShardWithFewestQueues() const {
  std::vector<unsigned> queues(cpus_.size());
  for (const std::atomic<uint64_t>& slot : owners_) {
    const uint64_t entry = slot.load(std::memory_order_relaxed);
    if (entry != 0) ++queues[static_cast<uint32_t>(entry)];
  }
  return static_cast<unsigned>(std::min_element(queues.begin(), queues.end()) - queues.begin());
}

}  // namespace martlet::shard
