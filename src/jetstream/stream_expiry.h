// Removes the messages of a stream when their time is up.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "base/timer_wheel.h"
#include "jetstream/context.h"
#include "jetstream/settings.h"
#include "jetstream/stream_config.h"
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

  /// Notes a message with a TTL of its own; others are ignored. Call Arm() afterwards.
  void Add(uint64_t sequence, int64_t time_ns, int64_t ttl_seconds) {
    if (ttl_seconds > 0) expiries_.emplace(time_ns + ttl_seconds * kSecondNs, sequence);
  }
  /// Sets the timer for the message that expires first, or stops it if there is none.
  void Arm();
  bool armed() const { return timer_.armed(); }

 private:
  void OnTimer();
  /// Removes an old message, or puts a marker in the place of the last one of its subject.
  void Expire(uint64_t sequence);

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  std::set<std::pair<int64_t, uint64_t>> expiries_;  // of messages with a time of their own
  base::Timer timer_ = base::Timer::Bind<&StreamExpiry::OnTimer>(this);
};

}  // namespace martlet::jetstream
