// Produces the messages that the schedules in a stream ask for.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "jetstream/context.h"
#include "jetstream/stream/schedule.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_writer.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Tracks the messages with `Nats-Schedule`, and stores a new message whenever one is due.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Errors:     a message that the stream refuses or cannot read is tried again after a second.
/// Source:     docs/internals/spec/jetstream-api.md section 3.
class StreamScheduler {
 public:
  StreamScheduler(Stream& stream, StreamWriter& writer);
  StreamScheduler(const StreamScheduler&) = delete;
  StreamScheduler& operator=(const StreamScheduler&) = delete;

  /// Finds the schedules in the log, after a start.
  void Recall();
  /// Call it for each new message.
  void OnStored(std::string_view subject, std::string_view headers, uint64_t sequence,
                int64_t time_ns);
  void OnRemoved(std::string_view subject, uint64_t sequence) {
    const Schedules::Entry* const entry =
        config_.allow_schedules ? schedules_.Find(subject) : nullptr;
    if (entry != nullptr && entry->sequence == sequence) schedules_.Remove(subject);
  }
  /// All messages were removed.
  void Clear() { schedules_ = {}; }

 private:
  /// Has these schedules go on as their last messages on `target` say.
  void RecallFirings(const std::string& target, std::set<uint64_t> schedules, Slice& slice);
  void Arm();
  void OnTimer();
  /// Returns when it is due again; INT64_MAX: never.
  int64_t Fire(const std::string& subject, const Schedules::Entry& entry);

  Context& context_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  StreamWriter& writer_;
  Schedules schedules_;
  int64_t armed_for_ns_ = 0;
  Timer timer_ = Timer::Bind<&StreamScheduler::OnTimer>(this);
};

}  // namespace martlet::jetstream
