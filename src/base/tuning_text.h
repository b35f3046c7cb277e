// The options for tuned hosts as text, the same for the file, the flags and the monitor.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::base {

/// The members of TuningOptions, in their order.
enum class TuningKey : uint8_t {
  kShardCpus,
  kControlCpus,
  kNumaMemory,
  kBusyPoll,
  kSteerConnections,
  kRealtimePriority,
  kHugePages,
  kLockMemory,
  kTuningRequired,
};
inline constexpr size_t kTuningKeyCount = static_cast<size_t>(TuningKey::kTuningRequired) + 1;

/// The name of the key and of the flag. It lives as long as the program.
std::string_view TuningName(TuningKey key);

/// Returns null, or what is wrong with `text` ("must be local or any"); then nothing is changed.
const char* SetTuning(TuningKey key, std::string_view text, TuningOptions& options);

/// The value in a form that SetTuning() accepts.
std::string TuningText(TuningKey key, const TuningOptions& options);

}  // namespace martlet::base
