// The numbers and strings of which packets are made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::mqtt {

/// Whether it may be a string of MQTT: UTF-8 without control characters and non-characters. A
/// server could accept those, but many clients disconnect when they are sent one.
bool IsText(std::string_view text);

/// Takes fields from the front of a packet's body. After a field that is cut off or invalid, ok()
/// is false and all further ones are zero or empty.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  bool more() const { return !rest_.empty(); }
  std::string_view rest() const { return rest_; }

  std::string_view Take(size_t bytes) {
    if (bytes > rest_.size()) [[unlikely]]
      return Fail();
    const std::string_view taken(rest_.data(), bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }
  uint8_t Byte() { return static_cast<uint8_t>(Number(1)); }
  uint16_t Short() { return static_cast<uint16_t>(Number(2)); }
  uint32_t Long() { return Number(4); }
  /// In its shortest form only.
  uint32_t Varint();
  std::string_view Binary() { return Take(Short()); }
  std::string_view Text() {
    const std::string_view text = Binary();
    return IsText(text) ? text : Fail();
  }

 private:
  uint32_t Number(size_t bytes) {
    uint32_t number = 0;
    for (const char byte : Take(bytes)) number = number << 8U | static_cast<uint8_t>(byte);
    return number;
  }
  std::string_view Fail() {
    ok_ = false;
    return rest_ = {};
  }

  std::string_view rest_;
  bool ok_ = true;
};

constexpr size_t VarintBytes(size_t number) {
  return number < 0x80 ? 1 : number < 0x4000 ? 2 : number < 0x200000 ? 3 : 4;
}
/// Returns the end.
inline char* PutVarint(size_t number, char* to) {
  for (; number >= 0x80; number >>= 7U) *to++ = static_cast<char>(number | 0x80U);
  *to++ = static_cast<char>(number);
  return to;
}
inline char* PutShort(size_t number, char* to) {
  *to++ = static_cast<char>(number >> 8U);
  *to++ = static_cast<char>(number);
  return to;
}

void AppendShort(size_t number, std::string& out);
void AppendLong(uint32_t number, std::string& out);
/// REQUIRES: it has at most kFieldBytesMax bytes.
void AppendBinary(std::string_view bytes, std::string& out);

}  // namespace martlet::mqtt
