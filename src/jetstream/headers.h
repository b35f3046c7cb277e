// Header blocks of messages: `NATS/1.0`, then lines of a name and a value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::jetstream {

/// Returns the value of a header without leading blanks, or an empty text if it is missing. Names
/// are case-sensitive. Source: reference sliceHeader.
std::string_view HeaderOf(std::string_view headers, std::string_view name);

/// Adds a line at the end. `headers` can be empty. CR and LF in `value` become blanks.
void AddHeader(std::string& headers, std::string_view name, std::string_view value);
inline void AddHeader(std::string& headers, std::string_view name, uint64_t value) {
  AddHeader(headers, name, std::string_view(std::to_string(value)));
}
/// Without the lines of that name. Empty if nothing is left.
std::string WithoutHeader(std::string_view headers, std::string_view name);
/// The same for all names that begin with `prefix`.
std::string WithoutHeaders(std::string_view headers, std::string_view prefix);
/// Without the status in the first line. Stored, a publisher's "409 Consumer Deleted" would reach
/// consumers as if the server had said it.
std::string WithoutStatus(std::string_view headers);
/// Says who has sent a request through an import.
inline constexpr std::string_view kRequestInfoHeader = "Nats-Request-Info";
/// What a stream stores of a publisher's headers: no status, and no kRequestInfoHeader.
std::string StoredHeaders(std::string_view headers);
/// Without `Nats-Required-Api-Level`, which batches do not store.
std::string WithoutApiLevel(std::string headers);

/// Whether this server has the level of the API that `Nats-Required-Api-Level` asks for.
bool HasApiLevel(std::string_view headers);

inline constexpr int64_t kNeverExpires = -1;
/// The value of `Nats-TTL` in seconds, or kNeverExpires; 0 for an empty text. Returns nothing if it
/// is invalid. Source: reference parseMessageTTL.
std::optional<int64_t> ReadTtl(std::string_view text);

/// A block that is only a status: "404 No Messages". CR and LF become blanks.
std::string StatusBlock(std::string_view status);
/// What a server says to a request on a subject without subscribers.
std::string NoRespondersBlock(std::string_view subject);

}  // namespace martlet::jetstream
