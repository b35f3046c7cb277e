// The choice of seeds from outside a randomized test.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>

namespace martlet::jetstream {

/// The number in that environment variable.
inline uint64_t SeedSetting(const char* name, uint64_t usual) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? usual : std::stoull(value);
}

}  // namespace martlet::jetstream
