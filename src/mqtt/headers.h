// What an MQTT message carries besides its payload, as headers of NATS, and back.
//
// Source: docs/internals/mqtt.md, "Headers".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

namespace martlet::mqtt {

inline constexpr std::string_view kHeadersBegin = "NATS/1.0\r\n";
/// All that a message with QoS 0 and no properties has.
inline constexpr std::string_view kPlainHeaders = "NATS/1.0\r\nNmqtt-Pub:0\r\n\r\n";
/// Begins the `Nats-Msg-Id` that the server gives to a message with QoS 2.
inline constexpr std::string_view kQos2IdPrefix = "q2-";
/// Has that id while the message waits for its PUBREL.
inline constexpr std::string_view kHeldIdHeader = "Martlet-Mqtt-Id";

/// Visits each line of a block that has a colon, also if its value is empty.
void ForEachHeader(std::string_view block,
                   absl::FunctionRef<void(std::string_view name, std::string_view value)> visit);
/// The last value of that name: a stream's own headers follow those of the message.
std::string_view LastHeader(std::string_view block, std::string_view name);
/// Adds a header to a whole block. REQUIRES: neither text has a line end.
void AddHeader(std::string_view name, std::string_view value, std::string& block);
/// The block with another value for that header, if it has it.
std::string ReplaceHeader(std::string_view block, std::string_view name, std::string_view value);

/// The headers on which the server itself acts.
struct Marks {
  uint8_t qos = 0;
  bool retain = false;
  bool is_from_stream = false;     // it was republished, or is the answer to a get
  int64_t expires_ms = 0;          // Unix time; 0: never
  std::string_view from = {};      // the hash of the publisher's client id, for "no local"
  std::string_view response = {};  // a subject
  std::optional<std::string_view> correlation = {};  // in base64

  /// In whole seconds, rounded up. Nothing: it has expired. 0: it does not expire.
  std::optional<uint32_t> SecondsLeft(int64_t now_ms) const;
};
Marks ReadMarks(std::string_view block);

/// Makes `block` the headers of the copy that subscribers get at once. Of `marks` it uses qos,
/// retain and from. `properties` have been checked.
void MakeHeaders(const Marks& marks, std::string_view properties, int64_t now_ms,
                 std::string& block);
/// The same headers for a copy in a stream, to which none of them may be a command.
std::string StoredHeaders(std::string_view live);

/// The headers with which the response of a NATS service goes to a response topic.
std::string ResponseHeaders(std::string_view block, std::optional<std::string_view> correlation);

/// The headers of a message with QoS 2 that waits for its PUBREL.
std::string HeldHeaders(std::string_view live, std::string_view subject, bool retain);
/// The reverse. Returns the subject, which is empty if `held` names none.
std::string_view ReleasedHeaders(std::string_view held, std::string& live);

/// Appends the properties of version 5, except for the expiry. What no property can hold is left
/// out.
void AppendHeadersAsProperties(std::string_view block, std::string_view reply, bool is_stored,
                               std::string& out);

}  // namespace martlet::mqtt
