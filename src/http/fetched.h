// Reads the response to a GET that this server has sent. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::http {

struct Fetched {
  enum class State : uint8_t { kIncomplete, kComplete, kMalformed };

  State state = State::kIncomplete;
  std::string status;  // "404 Not Found"
  std::string body;    // only if is_ok()

  bool is_ok() const { return status.starts_with("200"); }
};

/// `bytes` is all that has arrived. A body may have a length, have chunks, or end with the
/// connection. Interim responses are skipped.
Fetched ReadFetched(std::string_view bytes, bool is_closed);

}  // namespace martlet::http
