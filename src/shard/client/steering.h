// Which shard is closest to the packets of a connection.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "io/napi.h"

namespace martlet::shard {

enum class SteerBy : uint8_t {
  kLoad,   // no steering
  kCpu,    // to the shard on the CPU that handles the packets
  kQueue,  // to the shard that polls their queue; two that poll the same one hamper each other
};

/// Maps the place where packets arrive to a shard. Makes no system call.
///
/// The first connection of a queue gives it to the shard on its CPU, or else to the shard with the
/// fewest queues.
///
/// Thread: any. A slot is written once, with queue and owner in one word, so all is relaxed.
/// Bound:  kQueuesMax; connections of further queues are steered by CPU.
class Steering {
 public:
  static constexpr size_t kQueuesMax = 1024;

  /// Shard i runs on `cpus[i]`. REQUIRES: `by` is not kLoad.
  Steering(SteerBy by, std::vector<int> cpus) : by_(by), cpus_(std::move(cpus)) {}

  /// Nothing: no shard is closer than another.
  std::optional<unsigned> ShardFor(const io::Arrival& arrival);

  /// The number of open connections that are not on the shard of their packets.
  int64_t elsewhere() const { return elsewhere_.load(std::memory_order_relaxed); }
  void AddElsewhere(int64_t count) { elsewhere_.fetch_add(count, std::memory_order_relaxed); }

 private:
  std::optional<unsigned> ShardOn(int cpu) const;
  unsigned ShardWithFewestQueues() const;

  const SteerBy by_;
  const std::vector<int> cpus_;
  std::array<std::atomic<uint64_t>, kQueuesMax> owners_{};  // queue << 32 | shard; 0: free
  std::atomic<int64_t> elsewhere_{0};
};

}  // namespace martlet::shard
