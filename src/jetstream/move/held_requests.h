// What clients send to a stream in the moment before it arrives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "jetstream/shared/notes.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

/// Keeps publishes, direct gets, pulls and acks in their order. The source does not have them, so
/// one that is refused is stored nowhere.
///
/// Thread: that of the engine, in the stream's turn.
/// Bound:  kBytesMax. One that expects an answer is refused after kTimeoutMs, before its client
///         gives up and goes on without it.
class HeldRequests {
 public:
  static constexpr size_t kBytesMax = size_t{32} << 20;
  static constexpr uint64_t kTimeoutMs = 3000;

  explicit HeldRequests(Stream& stream) : stream_(stream) {}

  bool empty() const { return held_.empty(); }
  /// Whether only the time for the arrival is left before the oldest would be refused.
  bool IsUrgent() const {
    constexpr uint64_t kArrivalMs = 500;
    return !empty() && context_.timers.now() + kArrivalMs >= held_.front().until;
  }
  void Add(const Incoming& message, bool is_for_consumer);
  /// The stream serves, and handles them all.
  void Release();

 private:
  struct Held {
    note::Request request;
    bool is_for_consumer;
    uint64_t until;
  };

  /// False: it has nobody to tell, or is an ack.
  bool Refuse(const Incoming& message, bool is_for_consumer);
  void PassToConsumer(const Incoming& message);
  void OnTimer();

  Stream& stream_;
  Context& context_ = stream_.context();
  std::deque<Held> held_;
  size_t bytes_ = 0;
  Timer timer_ = Timer::Bind<&HeldRequests::OnTimer>(this);
};

}  // namespace martlet::jetstream
