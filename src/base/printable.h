// Outside text in a format that is made of lines.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/go_text.h"

namespace martlet::base {

/// Appends `text` as valid UTF-8 that can neither begin a line nor steer a terminal. A newline
/// becomes `\n`; other control characters except tabs, and invalid bytes, become `\xNN`.
inline void AppendPrintable(std::string_view text, std::string& out) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const auto is_plain = [](char c) { return (c >= ' ' && c <= '~') || c == '\t'; };
  for (;;) {
    const auto plain =
        static_cast<size_t>(std::find_if_not(text.begin(), text.end(), is_plain) - text.begin());
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) return;
    const Rune rune = DecodeRune(text);
    const std::string_view bytes = text.substr(0, rune.bytes);
    text.remove_prefix(bytes.size());
    if (rune.code == '\n') {
      out += "\\n";
    } else if (bytes.size() > 1 && rune.code >= 0xA0 && rune.code != 0x2028 &&
               rune.code != 0x2029) {
      out += bytes;
    } else {
      for (const char c : bytes) {
        const size_t byte = static_cast<unsigned char>(c);
        out += {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 0xF]};
      }
    }
  }
}

}  // namespace martlet::base
