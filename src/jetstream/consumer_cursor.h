// The position of a consumer in its stream.
#pragma once

#include <cstdint>
#include <vector>

#include "jetstream/consumer_config.h"
#include "jetstream/stream_files.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// Knows which messages still await their first delivery. With `last_per_subject` a selection comes
/// first; all later messages that match the filter follow. It only reads the log.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
/// Invariants: undelivered() is exact if each change of the log is reported.
class ConsumerCursor {
 public:
  /// Call Start() or Restore() next.
  ConsumerCursor(const store::MessageLog& log, const ConsumerConfig& config)
      : log_(log), filter_(config.AllFilters()) {}

  const store::SubjectFilter& filter() const { return filter_; }
  /// The sequence from which nothing was delivered yet.
  uint64_t next() const { return next_; }
  /// How many messages from there on the consumer wants.
  uint64_t undelivered() const { return undelivered_; }
  bool has_selected() const { return !selected_.empty(); }
  uint64_t next_selected() const { return selected_.back(); }
  /// The first message from next() on that matches the filter, or 0.
  uint64_t NextMatch() const { return log_.Next(filter_, next_); }

  /// Begins where the deliver policy says.
  void Start(const ConsumerConfig& config);
  void Restore(const ConsumerRecord& record);
  /// Fills in the members that Restore() reads.
  void Record(ConsumerRecord& record) const;
  /// Continues at a sequence. With `last_per_subject` it selects anew from there on.
  void Reset(const ConsumerConfig& config, uint64_t sequence);
  void SetFilter(const ConsumerConfig& config);

  /// Moves past a message that was delivered for the first time.
  void Advance(uint64_t sequence) {
    --undelivered_;
    if (selected_.empty()) {
      next_ = sequence + 1;
    } else {
      selected_.pop_back();
      next_ = selected_.empty() ? resume_ : sequence + 1;
    }
  }
  /// Moves past the message that NextMatch() returned, and leaves the selection alone.
  void Skip(uint64_t sequence) {
    --undelivered_;
    next_ = sequence + 1;
  }

  /// Returns whether the consumer wants the new message.
  bool OnStored(uint64_t sequence, const store::Subject& subject) {
    if (sequence < next_ && selected_.empty()) return false;
    if (!filter_.Matches(subject)) return false;
    ++undelivered_;
    return true;
  }
  void OnRemoved(uint64_t sequence, const store::Subject& subject);
  /// Many messages were removed, and the log now begins at `first`.
  void OnPurged(uint64_t first);

 private:
  void Recount();

  const store::MessageLog& log_;
  store::SubjectFilter filter_;
  uint64_t next_ = 1;
  uint64_t undelivered_ = 0;
  std::vector<uint64_t> selected_;  // to be delivered before all others, the last one first
  uint64_t resume_ = 0;             // where it continues after them
};

}  // namespace martlet::jetstream
