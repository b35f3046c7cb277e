// What the two backends have in common, and nobody else needs.
#pragma once

#include <cstdint>

#include "base/check.h"
#include "io/operation.h"

namespace martlet::io {

inline constexpr int64_t kNanosecondsPerSecond = 1'000'000'000;
inline constexpr int64_t kNanosecondsPerMillisecond = 1'000'000;
inline constexpr int64_t kNanosecondsPerMicrosecond = 1000;

/// What an Operation waits for.
enum OperationKind : uint8_t { kAccept, kReceive, kPoll, kSend, kConnect, kFile };

/// Marks `op` as pending.
inline void Start(Operation& op, uint8_t kind, int fd) {
  CHECK(!op.in_flight());
  op.pending() = {.fd = fd, .kind = kind};
  op.Begin();
}

}  // namespace martlet::io
