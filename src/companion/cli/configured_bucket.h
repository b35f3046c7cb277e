// The JetStream settings in a server's configuration file, and the bucket that they name.
#pragma once

#include <memory>
#include <string>

#include <absl/status/statusor.h>

#include "bucket/bucket.h"

namespace martlet::cli {

absl::StatusOr<JetStreamOptions> ReadJetStreamOptions(const std::string& config_file);

struct ConfiguredBucket {
  JetStreamOptions options;
  std::unique_ptr<bucket::Bucket> bucket;
};

absl::StatusOr<ConfiguredBucket> OpenConfiguredBucket(const std::string& config_file);

}  // namespace martlet::cli
