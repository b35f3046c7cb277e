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

/// Fails if the keys would have to come from a web identity whose token may go nowhere. It makes no
/// request.
absl::Status CheckTokenService(const OffloadOptions& options);

}  // namespace martlet::bucket
