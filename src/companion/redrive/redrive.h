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
  std::string domain;         // of that stream
  std::string origin_domain;  // of the streams that the copies came from
  std::string filter = ">";   // for the subjects of the copies
  size_t batch = 256;         // messages that are published before their acks are awaited
  bool is_dry_run = false;
  bool takes_any_origin = false;  // also a stream with that name and another time of creation
  bool takes_unverified = false;  // also a copy that any publisher may have written
  bool uses_sources = false;  // publishes to the stream that the origin has copied a message from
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
///
/// `holder` reaches the dead-letter stream and `origins` the others. They may be the same.
absl::StatusOr<Outcome> Redrive(Api& holder, Api& origins, const Options& options);

}  // namespace martlet::redrive
