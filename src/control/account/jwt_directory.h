// The directory of a full or cache resolver.
#pragma once

#include <memory>
#include <string>

#include <absl/status/statusor.h>

#include "resolver/files.h"

namespace martlet::control {

/// Creates it if it is missing. `path` becomes absolute. If it cannot be created, List() says why:
/// that stops a start, but not an upgrade, which brings its accounts along.
absl::StatusOr<std::unique_ptr<resolver::Files>> OpenJwtDirectory(std::string& path);

}  // namespace martlet::control
