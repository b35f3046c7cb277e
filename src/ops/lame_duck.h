// The speed at which lame duck mode closes clients. Pure.
#pragma once

#include <chrono>
#include <cstdint>

namespace martlet::ops {

/// The pace of closing: after each `batch` clients, a random pause between half of `pause` and the
/// whole.
struct LameDuckPace {
  std::chrono::nanoseconds pause;
  int64_t batch = 1;
};

/// Distributes `clients` over the duration without the grace period, at most one second apart.
/// Source: docs/internals/spec/client-protocol.md section 10; reference lameDuckMode.
LameDuckPace PaceOfLameDuck(std::chrono::nanoseconds duration, std::chrono::nanoseconds grace,
                            int64_t clients);

}  // namespace martlet::ops
