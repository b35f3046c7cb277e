// Waits for the picks that other shards have made for this shard's queue members.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "delivery/shard_core.h"

namespace martlet::delivery {

/// Only shards with unpublished picks (Interconnect::picks) are asked, so a quiet group costs no
/// round trip. Each answers through its ring, behind those picks. One round serves all callers that
/// came before it began.
///
/// Thread: its shard's.
/// Bound:  one callback for each paused client, and for each subscription of a broken connection.
class PickFence {
 public:
  /// A stream shard may have stopped reading. After this time it is not waited for, and its
  /// picks may go back to it.
  static constexpr uint64_t kStreamTimeoutMs = 250;

  explicit PickFence(ShardCore& core) : core_(core) {}
  ~PickFence() { timer_.Disarm(); }
  PickFence(const PickFence&) = delete;
  PickFence& operator=(const PickFence&) = delete;

  /// One of 64 classes of filters, as a bit.
  static uint64_t ClassOf(const subject::Filter& filter) {
    return uint64_t{1} << (filter.key >> 8U & 63U);
  }

  /// Whether all picks made so far for these classes are in the inbound rings, or delivered.
  bool IsClear(uint64_t classes) const { return Picking(classes) == 0; }
  /// Has a later Continue() call `then`, when those picks are delivered.
  void After(uint64_t classes, std::function<void()> then);
  /// The same for all that the other shards have published so far.
  void AfterAll(std::function<void()> then) {
    next_asks_all_ = true;
    After(0, std::move(then));
  }

  bool is_idle() const { return current_.empty() && next_.empty(); }
  bool is_due() const { return awaited_ == 0 && !is_idle(); }
  /// `drain` handles the inbound rings. REQUIRES: is_due().
  void Continue(const std::function<void()>& drain);
  void OnRecord(const FenceRecord& record);

 private:
  subject::ShardSet Picking(uint64_t classes) const;
  void BeginRound();
  void OnTimeout() { awaited_ &= ~core_.outbox.interconnect().stream_shards(); }

  ShardCore& core_;
  uint64_t round_ = 0;
  subject::ShardSet awaited_ = 0;
  std::vector<std::function<void()>> current_;
  std::vector<std::function<void()>> next_;
  uint64_t next_classes_ = 0;
  bool next_asks_all_ = false;
  base::Timer timer_ = base::Timer::Bind<&PickFence::OnTimeout>(this);
};

}  // namespace martlet::delivery
