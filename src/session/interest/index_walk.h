// How a shard begins to follow all interest of its server.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/fence.h"
#include "subject/subject_index.h"

namespace martlet::session {

/// Visits the filters of the index, in pieces between turns, while other shards change it.
///
/// No filter is missed. Begin() sets the shard's bit in a set of listeners, fences, and then reads
/// the index; LocalInterest::Announce() follows a change of the index, fences, and then reads those
/// sets. So the walk sees the change, or the shard is told of it, or both.
///
/// Thread: its shard's.
class IndexWalk {
 public:
  static constexpr size_t kPieceFilters = 1024;

  /// From the start, even if one is under way. The shard listens until Stop().
  void Begin(std::atomic<uint64_t>& listeners, unsigned shard) {
    listeners_ = &listeners;
    bit_ = uint64_t{1} << shard;
    listeners.fetch_or(bit_, std::memory_order_relaxed);
    base::FullFence();
    is_active_ = true;
    next_ = 0;
  }
  void Stop() {
    if (listeners_ != nullptr) listeners_->fetch_and(~bit_, std::memory_order_relaxed);
    *this = {};
  }

  /// Returns whether this piece has ended a walk. What it has not visited by then does not exist.
  template <class Visit>
  bool Continue(subject::SubjectIndex& index, Visit visit) {
    if (!is_active_) return false;
    next_ = index.Walk(next_, kPieceFilters, visit);
    is_active_ = next_ != 0;
    return !is_active_;
  }

  bool is_active() const { return is_active_; }
  bool is_midway() const { return next_ != 0; }

 private:
  std::atomic<uint64_t>* listeners_ = nullptr;
  uint64_t bit_ = 0;
  uint32_t next_ = 0;  // a place in the index
  bool is_active_ = false;
};

}  // namespace martlet::session
