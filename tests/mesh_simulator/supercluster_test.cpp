// Clusters that are joined by gateways form from one address, and heal.
#include "supercluster.h"

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::sim {
namespace {

TEST(Superclusters, FormAndHeal) {
  for (const uint64_t seed : TestSeeds(kSanitized ? 3 : 24)) {
    const SuperclusterOptions options = {.seed = seed,
                                         .clusters = 3 + static_cast<int>(seed % 2),
                                         .servers = 1 + static_cast<int>(seed % 3)};
    EXPECT_EQ(RunSupercluster(options).failure, "") << "seed " << seed;
  }
}

TEST(Superclusters, EachInboundLinkCarriesTheInterestOfAWholeCluster) {
  const SuperclusterResult result = RunSupercluster({.subjects = 5, .faults = 0});
  EXPECT_EQ(result.failure, "");
  EXPECT_EQ(result.links, 9U * 2);
  EXPECT_EQ(result.interest_lines, result.links * 3 * 5);
}

}  // namespace
}  // namespace martlet::sim
