// The header that tells a service from which account a request comes. Pure.
#pragma once

#include <string>
#include <string_view>

namespace martlet::delivery {

inline constexpr std::string_view kRequestInfoHeader = "Nats-Request-Info";

/// Appends a header block: `block`, which may be empty or malformed, with `info` as the only header
/// that names a client. REQUIRES: `info` has no line end.
void AppendWithRequestInfo(std::string_view block, std::string_view info, std::string& out);

}  // namespace martlet::delivery
