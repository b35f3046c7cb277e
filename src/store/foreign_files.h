// The nats-server streams stored in the same directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <absl/status/statusor.h>

namespace martlet::store {

/// Where nats-server keeps them.
std::string ForeignDirectory(const std::string& store_dir);

/// The latest change to any of their files, in nanoseconds since 1970. Nothing: there are none.
/// Fails if a directory that may have streams cannot be read.
absl::StatusOr<std::optional<int64_t>> FindForeignChange(const std::string& store_dir);

/// Whether a volume is mounted at ForeignDirectory() while none is at our own directory beside it.
bool IsOnlyForeignMounted(const std::string& store_dir);

}  // namespace martlet::store
