// Objects in S3, or in a service with its API.
#pragma once

#include <memory>

#include <absl/status/statusor.h>

#include "bucket/bucket.h"
#include "bucket/location.h"

namespace martlet::bucket {

absl::StatusOr<std::unique_ptr<Bucket>> OpenS3(const OffloadOptions& options,
                                               const Location& location,
                                               const Cancelled& cancelled);

}  // namespace martlet::bucket
