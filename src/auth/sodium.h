// What the users of libsodium share.
#pragma once

#include <cstdint>
#include <sodium/core.h>
#include <string_view>

#include "base/check.h"

namespace martlet::auth {

/// Must precede the other calls of the library. Thread: any.
inline void PrepareSodium() {
  static const int kResult = ::sodium_init();
  CHECK(kResult >= 0);
}

inline const uint8_t* Bytes(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

}  // namespace martlet::auth
