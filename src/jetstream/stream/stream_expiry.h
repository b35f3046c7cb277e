// Removes the messages of a stream when their time is up.
#pragma once

#include <cstdint>
#include <utility>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include "jetstream/context.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Enforces `max_age` and `Nats-TTL`, and leaves delete markers if the stream wants them.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
class StreamExpiry {
 public:
  explicit StreamExpiry(Stream& stream);
  StreamExpiry(const StreamExpiry&) = delete;
  StreamExpiry& operator=(const StreamExpiry&) = delete;

  /// Notes a message, and moves the timer forward if it expires before all others.
  void Add(uint64_t sequence, int64_t time_ns, int64_t ttl_seconds);
  void OnRemoved(uint64_t sequence);
  /// All messages were removed.
  void Clear();
  /// Follows `max_age` after a start or an update.
  void Arm();

 private:
  /// Never postpones the timer, or a steady flow of messages would keep it from firing.
  void WakeBy(int64_t due_ns);
  void OnTimer();
  /// Both remove a slice of what is due, and return when more will be.
  int64_t ExpireByAge(int64_t now_ns);
  int64_t ExpireByTtl(int64_t now_ns);
  /// Removes an old message, or puts a marker in the place of the last one of its subject.
  void Expire(uint64_t sequence);

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  // The messages with a time of their own, by that time and by sequence.
  absl::btree_set<std::pair<int64_t, uint64_t>> expiries_;
  absl::btree_map<uint64_t, int64_t> times_;
  uint64_t ageless_below_ = 0;  // all messages before this one have `Nats-TTL: never`
  int64_t due_ns_ = 0;          // of the timer
  Timer timer_ = Timer::Bind<&StreamExpiry::OnTimer>(this);
};

}  // namespace martlet::jetstream
