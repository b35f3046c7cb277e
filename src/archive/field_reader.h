// Reads the consecutive fields of a binary file.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "archive/varint.h"

namespace martlet::archive {

/// Once a field is incomplete, failed() is true and all fields are zero. Each field has at least
/// one byte, so a loop that checks failed() ends soon even if its count is wrong.
class FieldReader {
 public:
  explicit FieldReader(std::string_view text) : rest_(text) {}

  /// A varint.
  uint64_t Next() {
    uint64_t value = 0;
    if (!TakeUvarint(rest_, value)) failed_ = true;
    return failed_ ? 0 : value;
  }
  int64_t NextSigned() { return Unzigzag(Next()); }
  /// Little endian.
  template <class T>
  T NextFixed() {
    T value = 0;
    const char* const from = rest_.data();
    Skip(sizeof value);
    if (!failed_) std::memcpy(&value, from, sizeof value);
    return value;
  }
  /// A varint and as many bytes.
  std::string_view NextText() {
    const uint64_t bytes = Next();
    const std::string_view from = rest_;
    Skip(bytes);
    return failed_ ? std::string_view() : from.substr(0, bytes);
  }
  void Skip(uint64_t bytes) {
    if (bytes > rest_.size()) failed_ = true;
    if (!failed_) rest_.remove_prefix(bytes);
  }

  bool at_end() const { return rest_.empty(); }
  bool failed() const { return failed_; }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace martlet::archive
