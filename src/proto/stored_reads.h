// The requests that read stored messages without a consumer, and their answers. Pure.
//
// docs/internals/access.md explains under "Stored messages" who checks what.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace martlet::proto {

/// In such a request: the filters, a blank between two, whose messages its sender may not see.
inline constexpr std::string_view kWithholdHeader = "Martlet-Withhold";

/// These two go by the tokens behind the API's prefix, which may be any.
bool IsDirectGet(std::string_view subject);
/// A direct get, STREAM.MSG.GET or STREAM.SNAPSHOT.
bool IsStoredRead(std::string_view subject);

/// The block with `filters` added to that header. `block` may be empty or malformed.
std::string WithWithheld(std::string_view block, std::string_view filters);
/// The body of a direct get, changed so that the answer has headers and thereby names its subject.
/// Nothing: it will anyway.
std::optional<std::string> WithHeadersWanted(std::string_view body);
/// A body to which each of these requests answers with an error.
inline constexpr std::string_view kUnreadableRequest = "{";

/// The answer to a get that shows a message.
struct ShownMessage {
  std::string subject;       // as stored
  bool is_direct = false;    // and not of STREAM.MSG.GET
  std::string_view pending;  // of a batch: how many messages follow
};
/// Nothing: it is another message. Only what a server writes is recognized, byte for byte, and in a
/// place that the stored message's own headers cannot take.
std::optional<ShownMessage> ReadShownMessage(std::string_view headers, std::string_view body);

inline constexpr int kWithheldErrorCode = 403;
inline constexpr int kWithheldErrorNumber = 10051;
inline constexpr std::string_view kWithheldError =
    "permissions violation: the subject of a stored message is denied";
/// The header block that answers a direct get in place of the message. `pending` may be empty.
std::string WithheldStatus(std::string_view pending);
/// The body that answers STREAM.MSG.GET in place of the message.
std::string WithheldResponse();

}  // namespace martlet::proto
