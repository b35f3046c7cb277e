// `martlet jetstream confirm --claim`: gives up the copies of a store that have claimed its
// objects.
#pragma once

#include <string>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::cli {

/// Each is `FOLDER/claim-ID` in the bucket of that configuration. None is removed unless all are
/// there, and each folder keeps another one. Returns the exit status.
absl::StatusOr<int> RemoveClaims(const std::string& config_file,
                                 const std::vector<std::string>& claims);

}  // namespace martlet::cli
