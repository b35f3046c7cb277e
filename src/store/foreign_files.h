// The nats-server streams stored in the same directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace martlet::store {

/// Where nats-server keeps them.
std::string ForeignDirectory(const std::string& store_dir);

/// The latest change to any of their files, in nanoseconds since 1970. Nothing: there are none.
std::optional<int64_t> LatestForeignChange(const std::string& store_dir);

}  // namespace martlet::store
