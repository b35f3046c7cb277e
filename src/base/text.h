// Conversions of text for a std::string_view, which Debian's Abseil does not take.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

namespace martlet::base {

/// Changes only ASCII letters.
inline std::string Lower(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

/// With the standard alphabet, and padded.
inline std::string Base64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

/// "1 stream", "2 streams".
inline std::string Counted(uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

}  // namespace martlet::base
