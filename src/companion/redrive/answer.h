// What an answer of the JetStream API or of a stream means for a redrive. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <absl/status/status.h>

#include "companion/client/jetstream_answers.h"

namespace martlet::redrive {

inline constexpr int64_t kMessageNotFound = 10037;
inline constexpr int64_t kStreamNotFound = 10059;

/// The result of one request.
struct Answer {
  /// kUnavailable: the request may or may not have had its effect, and can be repeated.
  absl::Status status;
  int64_t error = 0;  // the `err_code`, if JetStream has refused
  client::Members body = {};
};

/// Nothing if JetStream gives no such answer: any subscriber of a subject may reply to a message.
std::optional<Answer> ReadAnswer(std::string_view payload);

/// Whether the message is gone after this answer to a delete. An earlier attempt or a limit may
/// have removed it.
bool IsDeleted(const Answer& answer);

}  // namespace martlet::redrive
