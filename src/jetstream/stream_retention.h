// Removes the messages that the limits or the retention policy of a stream do not keep.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "jetstream/consumer_set.h"
#include "jetstream/stream_config.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Chooses the messages that exceed a limit on count or size, or that no consumer needs, and has
/// the stream remove them. StreamExpiry does the same for age.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
class StreamRetention {
 public:
  explicit StreamRetention(Stream& stream);
  StreamRetention(const StreamRetention&) = delete;
  StreamRetention& operator=(const StreamRetention&) = delete;

  /// Enforces the limits after a new message on this subject.
  void OnStored(std::string_view subject);
  /// The same for all subjects, after a start or an update.
  void EnforceAllLimits();
  /// Removes the message if no consumer needs it, unless the policy is `limits`.
  void OnAcknowledged(uint64_t sequence);
  /// The same for all messages.
  void DropUnneeded();

 private:
  void EnforceSubjectLimit(const std::string& subject);
  void EnforceLimits();

  Stream& stream_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  const ConsumerSet& consumers_;
};

}  // namespace martlet::jetstream
