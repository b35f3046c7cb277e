// A message as a client gets it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::simulator {

inline constexpr uint64_t kStreamNotFound = 10059;

/// What the text begins with, or 0.
uint64_t ToNumber(const std::string& text);
/// Of a JSON object, by a path such as "state.messages". Empty: it is missing.
std::string JsonField(std::string_view object, std::string_view path);

struct Message {
  /// Such as 404, or 0.
  uint64_t Status() const;
  std::string Header(const std::string& name) const;
  uint64_t Number(std::string_view path) const { return ToNumber(JsonField(body, path)); }
  /// The status, or the code of an error of JetStream. 0: it has neither.
  uint64_t Error() const;
  /// Of a consumer's delivery.
  uint64_t StreamSequence() const;
  int64_t Deliveries() const;
  /// The body up to its padding.
  std::string Id() const { return body.substr(0, body.find(' ')); }
  std::string Describe() const;

  std::string subject;
  std::string reply;
  std::string headers;
  std::string body;
};

}  // namespace martlet::simulator
