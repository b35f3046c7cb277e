// Decides whether a stream accepts a published message.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/stream/stream_config.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// The part of a batch that would be stored already, while the rest is checked.
struct BatchTrial {
  uint64_t messages = 0;
  uint64_t bytes = 0;
  std::map<std::string, uint64_t, std::less<>> subjects;  // the messages of each
  std::set<std::string, std::less<>> ids;
};

/// The earlier messages that `Nats-Rollup` replaces.
enum class Rollup : uint8_t { kNone, kSubject, kAll };

/// The rules that depend only on the configuration and the messages of a stream. Each check returns
/// the error for the publisher, if there is one. Pure.
///
/// Lifetime:   a view for one message; it borrows its arguments.
/// Source:     docs/internals/spec/jetstream-api.md section 4.
class PublishChecks {
 public:
  /// The messages of `trial` count as stored. It is null outside the trial of a batch.
  PublishChecks(const StreamConfig& config, const store::MessageLog& log, const BatchTrial* trial)
      : config_(config), log_(log), trial_(trial) {}

  /// All headers except message ids and `Nats-Rollup`.
  ApiError CheckHeaders(std::string_view headers, std::string_view subject, std::string_view body,
                        int64_t now_ns) const;
  /// Reads the value of `Nats-Rollup` into `rollup`, unless it is empty.
  ApiError CheckRollup(std::string_view value, std::string_view subject, Rollup& rollup) const;
  /// The stream's own limits on messages and bytes.
  ApiError CheckRoom(std::string_view subject, std::string_view headers, std::string_view body,
                     bool rollup) const;
  /// While memory is short: refuses a message that would take more of it for long.
  ApiError CheckMemory(std::string_view subject, uint64_t bytes, bool has_id, Rollup rollup,
                       bool is_critical) const;

 private:
  ApiError CheckIncrement(std::string_view headers, std::string_view body) const;
  ApiError CheckExpected(std::string_view headers, std::string_view subject) const;
  ApiError CheckSchedule(std::string_view headers, std::string_view subject, int64_t now_ns) const;
  ApiError CheckScheduler(std::string_view headers, std::string_view subject) const;
  bool Takes(std::string_view subject) const;
  uint64_t LastSequence() const;
  /// Whether the batch has an earlier message: any, or one on this subject.
  bool IsLaterInBatch() const { return trial_ != nullptr && trial_->messages > 0; }
  bool IsLaterInBatch(std::string_view subject) const {
    return trial_ != nullptr && trial_->subjects.contains(subject);
  }

  const StreamConfig& config_;
  const store::MessageLog& log_;
  const BatchTrial* const trial_;
};

}  // namespace martlet::jetstream
