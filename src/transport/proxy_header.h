// The header of the PROXY protocol, by which a load balancer names the client behind a connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace martlet::transport {

/// The address of the client.
struct ProxiedAddress {
  std::string ip;
  uint16_t port = 0;
  friend bool operator==(const ProxiedAddress&, const ProxiedAddress&) = default;
};

/// A header, or none.
struct ProxyHeader {
  size_t bytes = 0;  // of the header; can be more than were given, and these are skipped
  std::optional<ProxiedAddress> source;  // none: the socket's own address counts
  friend bool operator==(const ProxyHeader&, const ProxyHeader&) = default;
};

struct ProxyNeedsMore {
  friend bool operator==(const ProxyNeedsMore&, const ProxyNeedsMore&) = default;
};

/// Reads a header of version 1 or 2 at the front of `in`. Bytes that are no header give one of 0
/// bytes. The string is an error, in the reference's words.
///
/// Pure. No result but ProxyNeedsMore depends on how much follows.
/// Source: docs/internals/spec/tls-and-websocket.md section 4; reference readProxyProtoHeader.
std::variant<ProxyNeedsMore, ProxyHeader, std::string> ReadProxyHeader(std::string_view in);

/// With this many bytes, the result is never ProxyNeedsMore.
inline constexpr size_t kProxyHeaderBytesMax = 107;
/// This many bytes show whether there is a header.
inline constexpr size_t kProxyDecisionBytes = 6;

}  // namespace martlet::transport
