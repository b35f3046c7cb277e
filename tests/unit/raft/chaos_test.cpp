// RAFT_SEEDS says how many seeds run, and RAFT_FIRST_SEED where they begin.
#include "chaos.h"

#include <cstdlib>
#include <iostream>

#include <gtest/gtest.h>

#include "rounds.h"

namespace martlet::raft {
namespace {

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return text == nullptr ? otherwise : std::stoull(text);
}

TEST(RaftChaos, KeepsItsPromisesAndRecovers) {
  const uint64_t first = FromEnvironment("RAFT_FIRST_SEED", 1);
  const uint64_t count = FromEnvironment("RAFT_SEEDS", Rounds(20));
  ChaosResult all;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const ChaosResult result = RunChaos(seed);
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    all.commits += result.commits;
    all.reads += result.reads;
    all.crashes += result.crashes;
    all.changes += result.changes;
    all.wipes += result.wipes;
  }
  std::cout << count << " seeds: " << all.commits << " commits, " << all.reads << " reads, "
            << all.crashes << " crashes, " << all.changes << " changes of members, " << all.wipes
            << " wipes\n";
}

}  // namespace
}  // namespace martlet::raft
