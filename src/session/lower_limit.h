// Combines a limit of the server with that of an account.
#pragma once

#include <algorithm>
#include <cstdint>

namespace martlet::session {

/// The lower of two limits; a negative one means no limit.
inline int64_t LowerLimit(int64_t one, int64_t other) {
  return one < 0 ? other : other < 0 ? one : std::min(one, other);
}

}  // namespace martlet::session
