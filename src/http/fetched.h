// Reads the response to a request that this server has sent. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::http {

struct Fetched {
  enum class State : uint8_t { kIncomplete, kComplete, kMalformed };

  State state = State::kIncomplete;
  std::string status;    // "404 Not Found"
  std::string body;      // only if is_ok()
  std::string location;  // only if is_redirect()

  bool is_ok() const { return status.starts_with("200"); }
  bool is_redirect() const {
    return status.starts_with("301") || status.starts_with("302") || status.starts_with("303") ||
           keeps_method();
  }
  /// Whether it is a redirect that a POST may follow.
  bool keeps_method() const { return status.starts_with("307") || status.starts_with("308"); }
};

/// `bytes` is all that has arrived. A body may have a length, have chunks, or end with the
/// connection. Interim responses are skipped.
Fetched ReadFetched(std::string_view bytes, bool is_closed);

}  // namespace martlet::http
