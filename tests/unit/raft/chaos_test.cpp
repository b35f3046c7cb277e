// MARTLET_SEEDS says how many seeds run, and MARTLET_SEED where they begin.
#include "chaos.h"

#include <iostream>

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::raft {
namespace {

TEST(RaftChaos, KeepsItsPromisesAndRecovers) {
  const std::vector<uint64_t> seeds = TestSeeds(Rounds(20));
  ChaosResult all;
  for (const uint64_t seed : seeds) {
    const ChaosResult result = RunChaos(seed);
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    all.commits += result.commits;
    all.reads += result.reads;
    all.crashes += result.crashes;
    all.changes += result.changes;
    all.wipes += result.wipes;
  }
  std::cout << seeds.size() << " seeds: " << all.commits << " commits, " << all.reads << " reads, "
            << all.crashes << " crashes, " << all.changes << " changes of members, " << all.wipes
            << " wipes\n";
}

}  // namespace
}  // namespace martlet::raft
