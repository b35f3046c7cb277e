// Numbers of as many bytes as they need, seven bits in each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::base {

enum class Varint : uint8_t { kWhole, kIncomplete, kTooLarge };

/// Reads the number that the text begins with, as Go's binary.Uvarint.
inline Varint ReadUvarint(std::string_view from, uint64_t& value, size_t& bytes) {
  constexpr size_t kBytesMax = 10;
  value = 0;
  for (size_t i = 0; i < from.size(); ++i) {
    const auto byte = static_cast<uint8_t>(from[i]);
    if (i == kBytesMax - 1 && byte > 1) return Varint::kTooLarge;
    value |= uint64_t{byte & 0x7FU} << (7 * i);
    if (byte < 0x80) {
      bytes = i + 1;
      return Varint::kWhole;
    }
  }
  return Varint::kIncomplete;
}

/// Removes a number from the front of the text. Returns false if it is incomplete.
inline bool TakeUvarint(std::string_view& from, uint64_t& value) {
  size_t bytes = 0;
  if (ReadUvarint(from, value, bytes) != Varint::kWhole) return false;
  from.remove_prefix(bytes);
  return true;
}

inline void AppendUvarint(uint64_t value, std::string& out) {
  for (; value >= 0x80; value >>= 7U) out += static_cast<char>(value | 0x80U);
  out += static_cast<char>(value);
}

}  // namespace martlet::base
