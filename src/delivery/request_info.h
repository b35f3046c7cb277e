// The header that tells a service from which account a request comes. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace martlet::delivery {

inline constexpr std::string_view kRequestInfoHeader = "Nats-Request-Info";

/// For checks of access: a malformed block, which would hide the header from a parser, counts too.
inline bool MayHaveRequestInfo(std::string_view block) {
  return block.find(kRequestInfoHeader) != block.npos;
}

/// Appends a header block: `block`, which may be empty or malformed, with `info` as the only header
/// that names a client. REQUIRES: `info` has no line end.
void AppendWithRequestInfo(std::string_view block, std::string_view info, std::string& out);

/// For a request from a link: the block, in which that header names `account` and no other.
/// Nothing: the block has no such header.
std::optional<std::string> BindRequestInfo(std::string_view block, std::string_view account);

}  // namespace martlet::delivery
