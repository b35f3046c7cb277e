// The bucket that a server's configuration file names.
#pragma once

#include <memory>
#include <string>

#include <absl/status/statusor.h>

#include "bucket/bucket.h"

namespace martlet::cli {

struct ConfiguredBucket {
  JetStreamOptions options;
  std::unique_ptr<bucket::Bucket> bucket;
};

absl::StatusOr<ConfiguredBucket> OpenConfiguredBucket(const std::string& config_file);

}  // namespace martlet::cli
