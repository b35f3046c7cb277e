#include "subject/filter_tree.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "subject/subject.h"

namespace martlet::subject {
namespace {

std::string RandomTreeFilter(base::Random& random, bool wildcards) {
  std::string text;
  for (uint32_t left = 1 + random.Below(4); left > 0; --left) {
    text += "ab*>"[random.Below(!wildcards ? 2 : left == 1 ? 4 : 3)];
    if (left > 1) text += '.';
  }
  return text;
}

TEST(FilterTree, FindsWhatTheRulesFind) {
  base::Random random(FreshSeed(1));
  FilterTree<int> tree;
  std::map<int, std::string> filters;
  for (int step = 0; step < 5000; ++step) {
    const int value = static_cast<int>(random.Below(60));
    if (const auto known = filters.extract(value)) {
      tree.Remove(known.mapped(), value);
    } else {
      tree.Add(filters[value] = RandomTreeFilter(random, true), value);
    }
    const bool overlaps = random.Below(2) == 0;
    const std::string text = RandomTreeFilter(random, overlaps);
    std::vector<int> wanted;
    for (const auto& [one, filter] : filters) {
      if (overlaps ? Overlap(filter, text) : Matches(filter, text)) wanted.push_back(one);
    }
    std::vector<int> found;
    const auto add = [&](int one) {
      found.push_back(one);
      return true;
    };
    ASSERT_TRUE(overlaps ? tree.ForEachOverlapping(text, add) : tree.ForEachMatching(text, add));
    std::sort(found.begin(), found.end());
    ASSERT_EQ(found, wanted) << text;
  }
  for (const auto& [value, filter] : filters) tree.Remove(filter, value);
  EXPECT_TRUE(tree.empty());
}

TEST(FilterTree, TakesAnyNumberOfTokens) {
  std::string filter = "a";
  for (int i = 0; i < 100'000; ++i) filter += ".a";
  FilterTree<int> tree;
  tree.Add(filter, 1);
  EXPECT_FALSE(tree.ForEachOverlapping(">", [](int) { return false; }));
  EXPECT_FALSE(tree.ForEachMatching(filter, [](int) { return false; }));
}

}  // namespace
}  // namespace martlet::subject
