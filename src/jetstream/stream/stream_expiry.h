// Removes the messages of a stream when their time is up.
#pragma once

#include <cstdint>

#include "jetstream/context.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;
class StreamWriter;

/// Enforces `max_age` and `Nats-TTL`, and leaves delete markers if the stream wants them.
///
/// The timer is up to 50 ms late, so that removals share a commit. Readers do not wait for it: a
/// request calls RemoveDue(), a consumer asks Withholds(), and all others apply ExpiryRules. While
/// more is due than fits into a slice, the stream takes no input and delivers nothing.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
class StreamExpiry {
 public:
  StreamExpiry(Stream& stream, StreamWriter& writer);
  StreamExpiry(const StreamExpiry&) = delete;
  StreamExpiry& operator=(const StreamExpiry&) = delete;

  /// Notes a message, and moves the timer forward if it expires before all others.
  void Add(uint64_t sequence, int64_t time_ns, int64_t ttl_seconds);
  /// Follows `max_age` and the log's deadlines after a start or an update.
  void Arm();

  /// Before the input of each turn. Returns false if that must wait for more removals.
  bool BeginTurn();
  /// Removes a slice of what has expired. Returns false if more is left. Only before the commit of
  /// a turn, because it may add markers.
  bool RemoveDue();
  /// From outside of the stream's turn: has the next one remove what had expired by that time.
  /// Returns false if there is nothing that it could remove.
  bool WantRemoval(int64_t by_ns);
  /// False during an upgrade and with a failed disk.
  bool CanRemove() const;
  /// Whether RemoveDue() may have work.
  bool is_due() const { return next_ns_ <= context_.now(); }
  /// Whether the message had expired when the turn began; the next turn then removes it. By a later
  /// time a consumer at the old end of a busy stream would never get a message.
  bool Withholds(const store::StoredMessage& message) {
    return next_ns_ <= turn_ns_ && CheckExpired(message);
  }

 private:
  /// Never postpones the timer, or a steady flow of messages would keep it from firing.
  void WakeBy(int64_t due_ns);
  int64_t ScanAt() const;
  void WakeForTtls();
  void OnTimer() { is_wanted_ = true; }
  void RemoveSlice();
  /// Removes slices until they are worth a commit.
  void CatchUp();
  bool CheckExpired(const store::StoredMessage& message);
  /// Up to where the messages after an expired one can go unread; 0: none can.
  uint64_t ExpiredUpTo(uint64_t sequence, int64_t time_ns, int64_t now_ns);
  /// Both remove a slice of what is due, and return when more will be.
  int64_t ExpireByAge(int64_t now_ns);
  int64_t ExpireByTtl(int64_t now_ns);
  /// Removes an old message, or puts a marker in the place of the last one of its subject.
  void Expire(uint64_t sequence);

  Stream& stream_;
  StreamWriter& writer_;
  Context& context_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  uint64_t ageless_below_ = 0;  // all messages before this one have `Nats-TTL: never`
  int64_t due_ns_ = 0;          // of the timer
  int64_t next_ns_ = kNever;    // nothing is to be removed before this time
  int64_t turn_ns_ = 0;
  int64_t scans_not_before_ns_ = 0;
  bool is_wanted_ = false;  // a slice in the next turn
  bool is_behind_ = false;  // the last slice was not enough
  Timer timer_ = Timer::Bind<&StreamExpiry::OnTimer>(this);
};

}  // namespace martlet::jetstream
