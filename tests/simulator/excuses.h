// Which errors each injected fault explains. Any other error, in an answer or a log, fails the run.
#pragma once

#include <cstdint>
#include <string>

#include "os/host.h"

namespace martlet::simulator {

/// Retransmissions, redials, elections and the clients' timeouts may follow each other.
inline constexpr Time kRecoveryTime = 20 * kSecond;

enum class Cause : uint8_t {
  kAnyFailure,
  kPowerCut,
  kFullDisk,
  kDiskErrors,
  kDamagedBlock,
  kInterruptedCopy,
  kBucketErrors,
};

/// The cause lasts until then, and explains errors for the time of recovery beyond that.
void NoteCause(Cause cause, const Host& host, Time until);

bool IsLogLineExcused(const Host& host, const std::string& line);
/// A status, or the code of an error of JetStream, for a request that a failure may have touched.
bool IsAnswerExcused(uint64_t error);

}  // namespace martlet::simulator
