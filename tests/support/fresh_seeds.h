// The seeds of simulations and property tests. tools/test takes MARTLET_SEED from the commit's
// hash, so that each commit tries new ones. Without that variable, all are fixed.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <vector>

namespace martlet {

inline uint64_t EnvironmentNumber(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets any
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// Half of them begin at `first`, and half at MARTLET_SEED. With MARTLET_SEEDS there are so many
/// instead, all from MARTLET_SEED on.
inline std::vector<uint64_t> TestSeeds(uint64_t count, uint64_t first = 1) {
  const uint64_t asked = EnvironmentNumber("MARTLET_SEEDS", 0);
  const uint64_t fixed = asked > 0 ? 0 : (count + 1) / 2;
  std::vector<uint64_t> seeds(asked > 0 ? asked : count);
  const auto fresh = seeds.begin() + static_cast<int64_t>(fixed);
  std::iota(seeds.begin(), fresh, first);
  std::iota(fresh, seeds.end(), EnvironmentNumber("MARTLET_SEED", first + fixed));
  return seeds;
}

/// For a test that draws all its rounds from one generator.
inline uint64_t FreshSeed(uint64_t fixed) { return fixed + EnvironmentNumber("MARTLET_SEED", 0); }

}  // namespace martlet
