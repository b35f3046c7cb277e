// Runs a range of seeds.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "options.h"

namespace martlet::sim {

struct SeedRange {
  uint64_t first = 1;
  uint64_t last = 1;
};

/// Parses "7" and "1..1000". Returns false for all other texts.
bool ParseSeeds(std::string_view text, SeedRange& seeds);

/// Runs all seeds with `options`, and prints a line for each failure and one at the end. Returns
/// the number of failures.
uint64_t RunSeeds(const SeedRange& seeds, Options options,
                  const std::function<void(const std::string&)>& print);

}  // namespace martlet::sim
