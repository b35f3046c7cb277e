// Removes the messages that the limits or the retention policy of a stream do not keep.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "jetstream/consumer/consumer_set.h"
#include "jetstream/stream/stream_config.h"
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
  /// The same after a start or an update, as a job. `per_subject`: also for each subject.
  void EnforceAllLimits(bool per_subject);
  /// Removes the message if no consumer needs it, unless the policy is `limits`.
  void OnAcknowledged(uint64_t sequence);
  /// The same for the messages of a filter, as a job.
  void DropUnneeded(store::SubjectFilter filter, uint64_t from, uint64_t last = UINT64_MAX);
  /// Does all removals that a crash, a change of leader or a read error may have left undone.
  void CatchUp();
  void RetryPurge(const std::string& filter, uint64_t below);

 private:
  class LimitsJob;
  class SweepJob;

  /// Both remove the oldest message that is over a limit. False: there is none.
  bool RemoveExcessOf(std::string_view subject);
  bool RemoveExcess();
  bool Remove(uint64_t sequence);
  /// No message from this sequence on can be unneeded, whatever its subject.
  uint64_t AllStayFrom() const;
  void OnReadError();

  Stream& stream_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  const ConsumerSet& consumers_;
  size_t limits_jobs_ = 0;
  std::map<std::string, uint64_t> failed_purges_;  // at most one for each subject
  Timer retry_timer_ = Timer::Bind<&StreamRetention::CatchUp>(this);
};

}  // namespace martlet::jetstream
