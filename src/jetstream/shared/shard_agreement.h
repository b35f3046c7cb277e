// Keeps the stream shards in step during an upgrade or a stop.
#pragma once

#include <atomic>
#include <cstdint>

namespace martlet::jetstream {

/// Streams wait for the answers of other shards, so no engine may close or begin alone:
///
///   all are idle  ->  all close  ->  all have loaded  ->  all serve
///
/// After a cancellation the same process loads them, once all old engines are gone.
///
/// Thread: any. All operations are sequentially consistent.
class ShardAgreement {
 public:
  explicit ShardAgreement(unsigned shards) : shards_(shards) {}

  /// Until the first shard holds its input it may create streams, for which the others must answer.
  void SetFirstHolds(bool holds) { first_holds_ = holds; }
  bool first_holds() const { return first_holds_; }

  void NoteHolds(bool holds) { holds ? ++holding_ : --holding_; }
  bool all_hold() const { return holding_ == shards_; }

  void NoteIdle() { ++idle_; }
  bool all_idle() const { return idle_ == shards_; }
  /// Takes NoteIdle() back. False: it is too late, because others may have closed.
  bool Retract() {
    for (unsigned idle = idle_; idle < shards_;) {
      if (idle_.compare_exchange_weak(idle, idle - 1)) return true;
    }
    return false;
  }

  /// Returns true for the last shard, which calls BeginRound().
  bool NoteGone() { return ++gone_ == shards_; }
  void BeginRound() {
    idle_ = gone_ = loaded_ = 0;
    ++round_;
  }
  uint64_t round() const { return round_; }

  void NoteLoaded() { ++loaded_; }
  bool all_loaded() const { return loaded_ == shards_; }

  /// Between these two, the totals of the directory lack streams of that shard.
  void NoteAway() { ++away_; }
  void NoteBack() { --away_; }
  bool any_away() const { return away_ > 0; }

  /// A shard that may stop can get a new stream while the others still hand over. Returns true for
  /// the call after which all may stop; that is final.
  bool NoteMayStop(bool may) {
    return (may ? ++may_stop_ : --may_stop_) == shards_ && !all_may_stop_.exchange(true);
  }
  bool all_may_stop() const { return all_may_stop_; }

 private:
  const unsigned shards_;
  std::atomic<bool> first_holds_{false};
  std::atomic<unsigned> holding_{0};
  std::atomic<unsigned> idle_{0};
  std::atomic<unsigned> gone_{0};
  std::atomic<unsigned> loaded_{0};
  std::atomic<unsigned> away_{0};
  std::atomic<unsigned> may_stop_{0};
  std::atomic<bool> all_may_stop_{false};
  std::atomic<uint64_t> round_{0};
};

}  // namespace martlet::jetstream
