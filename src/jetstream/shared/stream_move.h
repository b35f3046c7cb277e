// What a running stream knows of its move to or from another cluster.
#pragma once

#include "jetstream/incoming.h"

namespace martlet::jetstream {

/// Ownership: its stream's.
/// Thread:    that of the engine.
class StreamMove {
 public:
  virtual ~StreamMove() = default;

  /// The stream has another configuration. False: this has no more use.
  virtual bool Follow(bool was_serving) = 0;
  /// Whether the stream should handle this publish or direct get now.
  bool Admit(const Incoming& message) { return !checks_publishes_ || Check(message); }
  /// Whether a frozen source still takes publishes, acks and direct gets.
  bool is_draining() const { return is_draining_; }
  /// Whether the stream subscribes to its subjects.
  bool listens() const { return listens_; }

  /// Whether a change of leader or an upgrade should wait, since publishes would get no answer.
  bool IsSwitching(uint64_t now) const { return now < switches_until_; }

 protected:
  static constexpr uint64_t kSwitchMs = 3000;

  virtual bool Check(const Incoming& message) = 0;

  bool checks_publishes_ = true;
  bool is_draining_ = false;
  bool listens_ = false;
  uint64_t switches_until_ = 0;
};

}  // namespace martlet::jetstream
