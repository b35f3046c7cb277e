// Keeps the place of a bucket out of the errors that clients and the monitoring port get.
#pragma once

#include <memory>
#include <string>

#include <absl/status/status.h>

#include "bucket/bucket.h"

namespace martlet::bucket {

/// The errors of the result keep their codes. Their texts name the object and the kind of fault,
/// but no address, path or role, and they repeat nothing that the service has said.
std::unique_ptr<Bucket> WithPlainErrors(std::unique_ptr<Bucket> bucket);

/// The original text of such an error, for the log. Empty for any other status.
std::string DetailsOf(const absl::Status& status);

}  // namespace martlet::bucket
