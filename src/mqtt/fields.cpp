#include "mqtt/fields.h"

#include "base/go_text.h"

namespace martlet::mqtt {

bool IsText(std::string_view text) {
  while (!text.empty()) {
    if (text.front() >= ' ' && text.front() <= '~') {
      text.remove_prefix(1);
      continue;
    }
    const base::Rune rune = base::DecodeRune(text);
    const bool is_non_character =
        (rune.code >= 0xFDD0 && rune.code <= 0xFDEF) || (rune.code & 0xFFFEU) == 0xFFFE;
    if (rune.bytes == 1 || rune.code < 0xA0 || is_non_character) return false;
    text.remove_prefix(rune.bytes);
  }
  return true;
}

uint32_t FieldReader::Varint() {
  uint32_t number = 0;
  for (unsigned shift = 0; shift < 28; shift += 7) {
    const uint8_t byte = Byte();
    number |= (byte & 0x7FU) << shift;
    if (byte >= 0x80) continue;
    if (byte != 0 || shift == 0) return number;
    break;
  }
  Fail();
  return 0;
}

void AppendShort(size_t number, std::string& out) {
  out += static_cast<char>(number >> 8U);
  out += static_cast<char>(number);
}

void AppendLong(uint32_t number, std::string& out) {
  AppendShort(number >> 16U, out);
  AppendShort(number, out);
}

void AppendBinary(std::string_view bytes, std::string& out) {
  AppendShort(bytes.size(), out);
  out += bytes;
}

}  // namespace martlet::mqtt
