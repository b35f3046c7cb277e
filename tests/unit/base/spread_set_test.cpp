#include "base/spread_set.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include <gtest/gtest.h>

#include "base/hash.h"
#include "rounds.h"

namespace martlet::base {
namespace {

struct CountingHash {
  static inline size_t calls = 0;
  size_t operator()(uint64_t value) const {
    ++calls;
    return HashBytes({reinterpret_cast<const char*>(&value), sizeof value}, 0);
  }
};
using Set = SpreadSet<uint64_t, CountingHash, std::equal_to<>>;

constexpr uint64_t kMany = Rounds(1'000'000);

// A table that grows hashes each of its elements again.
TEST(SpreadSet, NoInsertionMovesManyElements) {
  Set set;
  size_t most = 0;
  for (uint64_t i = 0; i < kMany; ++i) {
    const size_t before = CountingHash::calls;
    set.insert(i);
    most = std::max(most, CountingHash::calls - before);
  }
  EXPECT_EQ(set.size(), kMany);
  // The first division hashes each element for its part, for its place there, and when that grows.
  EXPECT_LE(most, 8 * Set::kOnePartMax);
}

TEST(SpreadSet, HoldsWhatWasPutIntoItWhateverItsSize) {
  for (const uint64_t count : {uint64_t{0}, uint64_t{3}, uint64_t{Set::kOnePartMax},
                               uint64_t{kSanitized ? 6000 : 30'000}}) {
    Set set;
    for (int twice = 0; twice < 2; ++twice) {
      for (uint64_t i = 0; i < count; ++i) set.insert(i);
    }
    EXPECT_EQ(set.size(), count);
    std::set<uint64_t> seen;
    for (const uint64_t element : set) EXPECT_TRUE(seen.insert(element).second);
    EXPECT_EQ(seen.size(), count);
    EXPECT_TRUE(set.find(count) == set.end());
    for (uint64_t i = 0; i < count; ++i) ASSERT_EQ(*set.find(i), i);
    for (uint64_t i = 0; i < count; i += 2) set.erase(set.find(i));
    EXPECT_EQ(set.size(), count / 2);
    for (uint64_t i = 0; i < count; ++i) ASSERT_EQ(set.find(i) == set.end(), i % 2 == 0);
  }
}

TEST(SpreadSet, ElementsMayGoDuringAWalk) {
  Set set;
  for (uint64_t i = 0; i < 30'000; ++i) set.insert(i);
  for (auto at = set.begin(); at != set.end();) {
    const auto here = at++;
    if (*here % 3 != 0) set.erase(here);
  }
  EXPECT_EQ(set.size(), 10'000u);
  const Set moved = std::exchange(set, {});
  EXPECT_EQ(moved.size(), 10'000u);
  EXPECT_TRUE(set.empty());
  EXPECT_TRUE(set.begin() == set.end());
}

}  // namespace
}  // namespace martlet::base
