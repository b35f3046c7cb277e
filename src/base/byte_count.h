// Counts bytes in short texts, eight at a time. Pure.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace martlet::base {

inline constexpr uint64_t kOneInEachByte = 0x0101010101010101;

/// The first eight bytes, with zero in place of `byte`.
inline uint64_t WordWithout(std::string_view text, char byte) {
  uint64_t word = 0;
  std::memcpy(&word, text.data(), sizeof word);
  return word ^ (kOneInEachByte * static_cast<uint8_t>(byte));
}

inline size_t CountByte(std::string_view text, char byte) {
  constexpr uint64_t kLow = 0x7F * kOneInEachByte;
  size_t count = 0;
  for (; text.size() >= sizeof(uint64_t); text.remove_prefix(sizeof(uint64_t))) {
    const uint64_t word = WordWithout(text, byte);
    count += ((~(((word & kLow) + kLow) | word | kLow) >> 7U) * kOneInEachByte) >> 56U;
  }
  for (const char one : text) count += one == byte ? 1 : 0;
  return count;
}

inline size_t CountLeading(std::string_view text, char byte) {
  static_assert(std::endian::native == std::endian::little);
  size_t count = 0;
  for (; count + sizeof(uint64_t) <= text.size(); count += sizeof(uint64_t)) {
    if (const uint64_t word = WordWithout(text.substr(count), byte); word != 0)
      return count + static_cast<size_t>(std::countr_zero(word)) / 8;
  }
  while (count < text.size() && text[count] == byte) ++count;
  return count;
}

}  // namespace martlet::base
