// The batches of one stream that have started and not ended.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <map>
#include <string>
#include <string_view>

#include <martlet/options.h>

#include "jetstream/api_error.h"

namespace martlet::jetstream {

inline constexpr size_t kBatchIdBytesMax = 64;

/// Ends a batch in which a message asks for a newer server.
inline ApiError ApiLevelRequired() { return {10185, "JetStream minimum api level required", 412}; }

/// Finds batches by id, limits their number, and keeps them in the order of their timeouts. Pure.
///
/// `Batch` names the default limits in kPerStreamMax and kPerServerMax. Times are milliseconds of a
/// monotonic clock.
template <class Batch>
class OpenBatches {
 public:
  /// Both are borrowed. `in_server` counts the batches of all streams.
  OpenBatches(const JetStreamOptions& options, std::atomic<size_t>& in_server)
      : options_(options), in_server_(in_server) {}
  ~OpenBatches() { Clear(); }
  OpenBatches(const OpenBatches&) = delete;
  OpenBatches& operator=(const OpenBatches&) = delete;

  /// Adds a batch with a new id. Returns null at a limit.
  Batch* Add(std::string_view id, uint64_t now_ms) {
    const auto limit = [](int64_t set, size_t fallback) {
      return set > 0 ? static_cast<size_t>(set) : fallback;
    };
    if (size() >= limit(options_.max_batches_per_stream, Batch::kPerStreamMax) ||
        in_server_ >= limit(options_.max_batches_total, Batch::kPerServerMax)) {
      return nullptr;
    }
    ++in_server_;
    entries_.push_back({std::string(id), now_ms, Batch()});
    by_id_.emplace(entries_.back().id, std::prev(entries_.end()));
    return &entries_.back().batch;
  }

  /// Returns the batch and restarts its timeout; null if it is not open.
  Batch* Touch(std::string_view id, uint64_t now_ms) {
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return nullptr;
    entries_.splice(entries_.end(), entries_, found->second);
    found->second->used_ms = now_ms;
    return &found->second->batch;
  }

  void Remove(std::string_view id) {
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return;
    const auto entry = found->second;
    by_id_.erase(found);
    entries_.erase(entry);
    --in_server_;
  }

  /// Calls `expired(id, batch)` for each batch that has timed out, and removes it.
  template <class Expired>
  void Expire(uint64_t now_ms, Expired expired) {
    while (next_timeout_ms() <= now_ms) {
      expired(entries_.front().id, entries_.front().batch);
      Remove(entries_.front().id);
    }
  }

  void Clear() {
    in_server_ -= size();
    by_id_.clear();
    entries_.clear();
  }

  /// Calls `each(id, batch)`, for the least recently used one first.
  template <class Each>
  void ForEach(Each each) const {
    for (const Entry& entry : entries_) each(entry.id, entry.batch);
  }

  size_t size() const { return entries_.size(); }
  /// UINT64_MAX if no batch is open.
  uint64_t next_timeout_ms() const {
    constexpr uint64_t kDefaultMs = 10'000;
    if (entries_.empty()) return UINT64_MAX;
    const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(options_.batch_timeout).count();
    return entries_.front().used_ms + (ms > 0 ? static_cast<uint64_t>(ms) : kDefaultMs);
  }

 private:
  struct Entry {
    std::string id;
    uint64_t used_ms;
    Batch batch;
  };

  const JetStreamOptions& options_;
  std::atomic<size_t>& in_server_;
  std::list<Entry> entries_;  // least recently used first
  std::map<std::string_view, typename std::list<Entry>::iterator> by_id_;
};

}  // namespace martlet::jetstream
