// Reading and writing the fields of frames and files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/varint.h"

namespace martlet::raft {

/// Overwrites `bytes` bytes, little endian.
inline void PutFixed(uint64_t value, size_t bytes, char* out) {
  for (size_t i = 0; i < bytes; ++i) out[i] = static_cast<char>(value >> (8 * i));
}

inline void AppendFixed(uint64_t value, size_t bytes, std::string& out) {
  out.resize(out.size() + bytes);
  PutFixed(value, bytes, out.data() + out.size() - bytes);
}

template <class... Numbers>
void AppendNumbers(std::string& out, Numbers... numbers) {
  (base::AppendUvarint(static_cast<uint64_t>(numbers), out), ...);
}

/// Takes fields from the front of a text. After an error it is empty and returns zeros.
class FieldReader {
 public:
  explicit FieldReader(std::string_view text) : rest_(text) {}

  bool ok() const { return ok_; }
  bool empty() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }

  void Require(bool condition) {
    if (condition) return;
    ok_ = false;
    rest_ = {};
  }
  uint64_t Number(uint64_t max = UINT64_MAX) {
    uint64_t value = 0;
    Require(base::TakeUvarint(rest_, value) && value <= max);
    return ok_ ? value : 0;
  }
  /// An index or a term: small enough that sums of them do not overflow.
  uint64_t Ordinal() { return Number(UINT64_MAX >> 2U); }
  std::string_view Bytes(uint64_t count) {
    Require(count <= rest_.size());
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  uint64_t Fixed(size_t count) {
    const std::string_view bytes = Bytes(count);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.size(); ++i) {
      value |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
    }
    return value;
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace martlet::raft
