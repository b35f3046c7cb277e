// Reads the fields of a derived file. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/varint.h"

namespace martlet::store {

/// After the first malformed field all are 0 or empty.
class VarintReader {
 public:
  explicit VarintReader(std::string_view text) : text_(text) {}

  bool is_valid() const { return is_valid_; }
  std::string_view rest() const { return text_; }
  void Require(bool condition) { is_valid_ &= condition; }

  uint64_t Take(uint64_t max = UINT64_MAX) {
    uint64_t number = 0;
    Require(base::TakeUvarint(text_, number) && number <= max);
    return is_valid_ ? number : 0;
  }
  uint32_t Take32(uint32_t base = 0) {
    return base + static_cast<uint32_t>(Take(UINT32_MAX - base));
  }
  /// Of items that follow, each with a byte at least.
  size_t TakeCount() {
    const size_t count = Take();
    Require(count <= text_.size());
    return is_valid_ ? count : 0;
  }
  std::string_view TakeText() {
    const size_t bytes = TakeCount();
    const std::string_view text(text_.data(), bytes);
    text_.remove_prefix(bytes);
    return text;
  }

 private:
  std::string_view text_;
  bool is_valid_ = true;
};

}  // namespace martlet::store
