// The routes, gateways and leaf links whose queues are long.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <set>

#include "subject/filter.h"

namespace martlet::delivery {

/// Thread: any. The shard of a link writes, and stream shards read. A reader keeps its own copy,
/// and
///         takes the lock only after a change.
class FullLinks {
 public:
  struct Copy {
    uint64_t version = 0;
    std::set<subject::RouteKey> keys;
  };

  const std::atomic<size_t>& count() const { return count_; }

  void Set(subject::RouteKey key, bool is_full) {
    const std::scoped_lock lock(mutex_);
    is_full ? (void)latest_.keys.insert(key) : (void)latest_.keys.erase(key);
    version_.store(++latest_.version, std::memory_order_relaxed);
    count_.store(latest_.keys.size(), std::memory_order_relaxed);
  }
  bool Has(subject::RouteKey key, Copy& copy) const {
    // The lock orders the keys.
    if (copy.version != version_.load(std::memory_order_relaxed)) {
      const std::scoped_lock lock(mutex_);
      copy = latest_;
    }
    return copy.keys.contains(key);
  }

 private:
  mutable std::mutex mutex_;  // guards latest_
  Copy latest_;
  std::atomic<uint64_t> version_ = 0;
  std::atomic<size_t> count_ = 0;
};

}  // namespace martlet::delivery
