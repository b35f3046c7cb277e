// Packets and texts for the tests of MQTT.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/random.h"
#include "base/varint.h"
#include "mqtt/fields.h"

namespace martlet::mqtt {

/// Pairs of hexadecimal digits, 'text', <text> with its length in two bytes, and [more of this]
/// with its length as a varint. Removes what it has read.
inline std::string TakeBytes(std::string_view& notation) {
  std::string bytes;
  while (!notation.empty()) {
    const char c = notation.front();
    notation.remove_prefix(1);
    if (c == ']') break;
    if (c == '[') {
      const std::string inner = TakeBytes(notation);
      base::AppendUvarint(inner.size(), bytes);
      bytes += inner;
    } else if (c == '<' || c == '\'') {
      const std::string_view text = notation.substr(0, notation.find(c == '<' ? '>' : c));
      if (c == '<') AppendShort(text.size(), bytes);
      bytes += text;
      notation.remove_prefix(text.size() + 1);
    } else if (c != ' ') {
      bytes += static_cast<char>(base::HexDigit(c) * 16 + base::HexDigit(notation.front()));
      notation.remove_prefix(1);
    }
  }
  return bytes;
}
inline std::string Bytes(std::string_view notation) { return TakeBytes(notation); }

/// Up to `most` of the pieces, joined.
inline std::string RandomText(base::Random& random, uint32_t most,
                              std::initializer_list<std::string_view> pieces) {
  std::string text;
  for (uint32_t count = random.Below(most + 1); count > 0; --count)
    text += pieces.begin()[random.Below(static_cast<uint32_t>(pieces.size()))];
  return text;
}

}  // namespace martlet::mqtt
