// Reads the answers of the JetStream API that a migration depends on. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "companion/migrate/json_object.h"

namespace martlet::migrate {

inline constexpr uint64_t kConsumerNotFound = 10014;
inline constexpr uint64_t kMessageNotFound = 10037;
inline constexpr uint64_t kStreamNotFound = 10059;

/// What came of one request.
struct Answer {
  absl::Status status;  // kUnavailable: it may work when asked again
  uint64_t error = 0;   // the API's err_code, if the API has refused
  JsonObject body = {};
};

/// An info that was given without a leader may be old, and counts as unavailable.
Answer ReadAnswer(std::string_view payload);

/// Puts "`context`: " in front of the message.
absl::Status Within(std::string_view context, const absl::Status& status);

struct StreamState {
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t first = 0;
  uint64_t last = 0;

  /// The number of missing sequences between the first and the last.
  uint64_t gaps() const { return messages == 0 ? 0 : last - first + 1 - messages; }
};

struct ConsumerFacts {
  std::string name;
  JsonObject config = {};  // without the metadata that servers add
  uint64_t deliveries = 0;
  uint64_t delivered = 0;  // this and the floor are sequences of the stream
  uint64_t floor = 0;
  uint64_t unacknowledged = 0;
  uint64_t undelivered = 0;
  std::string follower = {};  // the mirror or stream with sources for which a server has made it
};

struct StreamFacts {
  std::string name;
  JsonObject config = {};  // without the metadata that servers add
  std::string created = {};
  StreamState state = {};
  /// The sequences of all gaps, in order. Nothing unless the server has listed exactly those.
  std::optional<std::vector<uint64_t>> deleted = {};
  std::string mirror_error = {};
  std::vector<ConsumerFacts> consumers = {};  // only after ReadConsumers()
  bool refuses_mirror = false;                // see RefusesMirror()
};

struct StoredMessage {
  uint64_t sequence = 0;  // 0: there is none
  std::string time = {};
  std::string subject = {};
  std::string headers = {};
  std::string data = {};  // in base64
};

/// Each returns the error of the answer, or one for a missing member.
absl::StatusOr<StreamFacts> ReadStream(const Answer& answer);
absl::StatusOr<ConsumerFacts> ReadConsumer(const Answer& answer);
/// Of the request for the first message at or after `from`.
absl::StatusOr<StoredMessage> ReadMessage(const Answer& answer, uint64_t from);

}  // namespace martlet::migrate
