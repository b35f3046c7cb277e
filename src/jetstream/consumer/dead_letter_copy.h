// The copy of a dead message, and the answer to it. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/record.h"

namespace martlet::jetstream {

/// Messages on such subjects get no copy, which rules out loops.
inline constexpr std::string_view kDeadLetterPrefix = "$DLQ.";
inline constexpr std::string_view kExhaustedReason = "max_deliver";

/// Who has given a message up, and why.
struct Death {
  std::string_view stream;
  int64_t stream_created_ns = 0;
  std::string_view consumer;
  int64_t epoch_ns = 0;  // see QueueRecord
  uint64_t deliveries = 0;
  std::string_view reason;
};

/// `text` is what follows `+TERM`.
std::string TerminatedReason(std::string_view text);
/// Its beginning, as valid UTF-8 in one line.
std::string Excerpt(std::string_view text, size_t bytes_max);

std::string DeadLetterSubject(const Death& death, std::string_view subject);
/// Within an epoch of a consumer, a message always gets the same `Nats-Msg-Id`. That includes the
/// message's time, because a store that has lost its tail uses sequences again.
std::string DeadLetterHeaders(const Death& death, const store::StoredMessage& message);

/// Returns an empty text for a stream's ack, and the description of a stream's error. Nothing: it
/// is neither, as from a subscriber that only watches.
std::optional<std::string> ReadPublishAnswer(std::string_view body);
/// Whether a stream answers that the message or its headers are too large for it.
bool IsRefusedForSize(std::string_view body);

}  // namespace martlet::jetstream
