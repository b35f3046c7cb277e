// Arithmetic on times with durations that clients choose. Pure.
#pragma once

#include <cstdint>
#include <limits>

namespace martlet::jetstream {

inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

/// The sum, saturated. Clients write "forever" as the largest duration, and a sum that wrapped
/// around would be due at once.
constexpr int64_t After(int64_t time_ns, int64_t duration_ns) {
  int64_t sum = 0;
  if (!__builtin_add_overflow(time_ns, duration_ns, &sum)) return sum;
  return duration_ns > 0 ? kNever : -kNever;
}

}  // namespace martlet::jetstream
