// Reads what a server answers to messages for streams and to requests to the JetStream API.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "json/reader.h"

namespace martlet::client {

/// The members of a JSON object, also of the objects in it, by path: "config.name".
///
/// Answers come from servers that may be hostile. A member of another type than the caller expects
/// reads like one that is missing. Below kDepth levels, objects stay text.
class Members {
 public:
  static constexpr size_t kDepth = 4;

  /// Errors: `text` is not one JSON object.
  static absl::StatusOr<Members> Read(std::string_view text);

  bool Has(std::string_view path) const { return members_.contains(path); }
  /// A string, decoded, or an empty text.
  std::string_view Text(std::string_view path) const;
  /// A whole number that fits, or `otherwise`.
  int64_t Number(std::string_view path, int64_t otherwise = 0) const;
  bool IsTrue(std::string_view path) const { return Json(path) == "true"; }
  /// The elements of an array: strings decoded, all others as written.
  std::vector<std::string> List(std::string_view path) const;
  /// Empty for a string and for a missing member.
  std::string_view Json(std::string_view path) const;

 protected:
  struct Member {
    bool is_string = false;
    std::string text;  // a string decoded, all else as JSON
  };
  static Member MemberOf(const json::Value& value);

  std::map<std::string, Member, std::less<>> members_;

 private:
  absl::Status Add(const std::string& prefix, std::string_view text, size_t depth);
};

/// Reads an answer of the API. Its `error` becomes a status: "stream not found (10059)".
absl::StatusOr<Members> ReadApiAnswer(std::string_view payload);

/// The acknowledgment of a message that a stream has stored.
struct PubAck {
  std::string stream;
  uint64_t sequence = 0;  // from 1
  std::string domain;     // empty: none
  bool duplicate = false;
  std::string counter;  // the value of a subject that counts; empty: it does not
};

/// Errors: that of the server, and an answer that acknowledges nothing.
absl::StatusOr<PubAck> ReadPubAck(std::string_view payload);

/// The metadata in the reply subject of a consumer's message.
struct Delivery {
  uint64_t times = 0;     // how often it was delivered, from 1
  uint64_t sequence = 0;  // in the stream
};

/// Nothing if a consumer gives no such subject. Both forms are known, with and without a domain.
std::optional<Delivery> ReadDelivery(std::string_view reply);

/// The value of a header in `block`, without blanks around it, or an empty text.
std::string_view FindInHeaders(std::string_view block, std::string_view name);

/// Whether a message says that nobody listens on the subject of a request. `headers` is its block.
inline bool SaysNoResponders(std::string_view headers, std::string_view payload) {
  return payload.empty() && headers.starts_with("NATS/1.0 503");
}

}  // namespace martlet::client
