// Copies short texts.
#pragma once

#include <cstddef>
#include <cstring>

namespace martlet::base {

/// memcpy for texts that are mostly short, without the cost of a call. The last bytes may be copied
/// twice; nothing beyond them is read or written. REQUIRES: the two do not overlap.
[[gnu::always_inline]] inline void CopyShort(char* to, const char* from, size_t bytes) {
  const auto copy = [&]<size_t kBytes>(size_t at) { __builtin_memcpy(to + at, from + at, kBytes); };
  if (bytes > 64) {
    std::memcpy(to, from, bytes);
  } else if (bytes >= 16) {
    for (size_t at = 0; at + 16 < bytes; at += 16) {
      copy.template operator()<16>(at);
      asm volatile("");  // keeps the compiler from turning this into a call
    }
    copy.template operator()<16>(bytes - 16);
  } else if (bytes >= 8) {
    copy.template operator()<8>(0);
    copy.template operator()<8>(bytes - 8);
  } else if (bytes >= 4) {
    copy.template operator()<4>(0);
    copy.template operator()<4>(bytes - 4);
  } else if (bytes > 0) {
    to[0] = from[0];
    to[bytes / 2] = from[bytes / 2];
    to[bytes - 1] = from[bytes - 1];
  }
}

}  // namespace martlet::base
