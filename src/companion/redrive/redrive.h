// Sends the dead letters of a stream back to their origins.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include <absl/status/statusor.h>

#include "companion/redrive/api.h"
#include "companion/redrive/tally.h"

namespace martlet::redrive {

struct Options {
  std::string stream;
  std::string domain;
  std::string filter = ">";  // for the subjects of the copies
  size_t batch = 256;        // messages that are published before their acks are awaited
  bool is_dry_run = false;
  /// Gets the lines of the result. They contain untrusted text.
  std::function<void(const std::string& line)> print;
  /// Called after each batch, with the share of the stream's sequences that it has passed.
  std::function<void(const Tally& tally, double share)> progress;
};

enum class Outcome : uint8_t {
  kComplete,
  kWarnings,  // copies were skipped, or stored out of order
  kInterrupted,
};

/// Handles the copies that exist when it begins. A copy is deleted only after its origin has
/// acknowledged the message. Once it has begun, it prints a summary also before an error.
absl::StatusOr<Outcome> Redrive(Api& api, const Options& options);

}  // namespace martlet::redrive
