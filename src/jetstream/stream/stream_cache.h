// One budget for what all streams keep in memory of their files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/linked_list.h"
#include "base/timer_wheel.h"
#include "store/message_log.h"

namespace martlet::jetstream {

struct Context;

/// Has logs drop their newest messages, read buffers and open files: the least recently used ones
/// when the budget is exceeded, and any after kIdleMs without use.
///
/// Thread: that of the engine.
/// Bound:  the budget, plus what the turns that are under way read and write, and the entries
///         of the old blocks in which consumers work.
class StreamCache {
 public:
  static constexpr uint64_t kIdleMs = 5000;

  class Entry : public base::ListNode {
   public:
    Entry(StreamCache& cache, const Context& context, store::MessageLog& log)
        : cache_(cache), context_(context), log_(log) {}
    ~Entry() { cache_.bytes_ -= bytes_; }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    /// A stream that was in its turn when it had to drop its cache does so now.
    void EndTurn() {
      if (std::exchange(must_drop_, false)) log_.DropCache(/*spares_readers=*/!is_idle_);
      if (used_ms_ < checked_ms_ + kIdleMs) return;
      checked_ms_ = used_ms_;
      log_.pager().DropUnused();
    }

   private:
    friend StreamCache;
    StreamCache& cache_;
    const Context& context_;
    store::MessageLog& log_;
    size_t bytes_ = 0;
    uint64_t used_ms_ = 0;
    uint64_t checked_ms_ = 0;
    bool is_idle_ = false;
    bool must_drop_ = false;
  };

  StreamCache(base::TimerWheel& timers, size_t budget_bytes)
      : timers_(timers), budget_bytes_(budget_bytes) {}

  size_t bytes() const { return bytes_; }
  /// The log has been read or written.
  void Use(Entry& entry);
  /// Call it outside of all turns. With `is_tight` the budget is an eighth.
  void Trim(bool is_tight);

 private:
  Entry* Oldest() { return static_cast<Entry*>(entries_.First()); }
  void Drop(Entry& entry, bool is_idle);
  void OnTimer();

  base::TimerWheel& timers_;
  const size_t budget_bytes_;
  size_t bytes_ = 0;
  base::LinkedList entries_;  // the least recently used one first
  base::Timer timer_ = base::Timer::Bind<&StreamCache::OnTimer>(this);
};

}  // namespace martlet::jetstream
