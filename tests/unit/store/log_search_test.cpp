#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "store/log_counts.h"
#include "store/message_log.h"
#include "store/sequence_set.h"
#include "subject/subject.h"

namespace martlet::store {
namespace {

// Some tokens are prefixes of others, with letters on both sides of the dot.
std::string RandomTokens(base::Random& random, bool wildcards) {
  const std::vector<std::string> tokens = {"a", "a-", "a/", "ab", "b", "c", "*", "*", "*", ">"};
  std::string text;
  for (uint32_t left = 1 + random.Below(4); left > 0; --left) {
    text += tokens[random.Below(!wildcards ? 6 : left == 1 ? 10 : 9)];
    if (left > 1) text += '.';
  }
  return text;
}

TEST(LogSearch, AnswersLikeAListWithManySubjectsAndFilters) {
  for (const uint64_t seed : TestSeeds(Rounds(20U))) {
    base::Random random(seed);
    MessageLog log;
    std::map<uint64_t, std::string> list;
    for (int step = 0; step < 1500; ++step) {
      const std::string text = random.Below(3) == 0 ? "c.c" : RandomTokens(random, false);
      list[log.Append(text, "", std::string(random.Below(3000), 'x'), step)] = text;
      const uint64_t other = 1 + random.Next() % log.state().last_sequence;
      if (random.Below(2) == 0) {
        ASSERT_EQ(log.Remove(other), list.erase(other) > 0);
      }
    }
    for (int query = 0; query < 40; ++query) {
      std::vector<std::string> filters(1 + random.Below(query % 2 == 0 ? 1 : 8));
      for (std::string& filter : filters) filter = RandomTokens(random, true);
      const uint64_t at = 1 + random.Below(1502);
      SCOPED_TRACE(testing::Message() << seed << testing::PrintToString(filters) << at);
      std::vector<uint64_t> later;
      std::map<std::string, uint64_t> last_of;
      uint64_t last = 0;
      for (const auto& [sequence, text] : list) {
        const auto matches = [&text = text](const auto& one) {
          return subject::Matches(one, text);
        };
        if (std::none_of(filters.begin(), filters.end(), matches)) continue;
        if (sequence >= at) later.push_back(sequence);
        if (sequence <= at) last_of[text] = sequence;
        if (sequence <= at && matches(filters[0])) last = sequence;
      }
      const SubjectFilter filter(filters);
      ASSERT_EQ(log.Count(filter, at), later.size());
      ASSERT_EQ(log.Next(filter, at), later.empty() ? 0 : later[0]);
      ASSERT_EQ(log.Last(filters[0], at), last);
      const size_t limit = 1 + random.Below(30);
      std::vector<uint64_t> found;
      log.Collect(filter, at, limit, found);
      later.resize(std::min(later.size(), limit));
      ASSERT_EQ(found, later);
      std::set<uint64_t> lasts;
      for (const auto& [text, sequence] : last_of) lasts.insert(sequence);
      ASSERT_EQ(log.LastOfEach(filter, at), std::vector(lasts.begin(), lasts.end()));
    }
    for (const auto& [sequence, text] : list) ASSERT_TRUE(log.Remove(sequence));
    EXPECT_EQ(log.subjects().size(), 0U);
  }
}

TEST(LogSearch, CountsManyFiltersTogetherAsOneByOne) {
  for (const uint64_t seed : TestSeeds(Rounds(20U))) {
    base::Random random(seed);
    MessageLog log;
    for (uint32_t step = 1; step < 1500; ++step) {
      log.Append(RandomTokens(random, false), "", "", 1);
      if (random.Below(2) == 0) log.Remove(random.Below(step));
    }
    std::vector<CountRequest> requests(random.Below(60));
    for (CountRequest& request : requests) {
      std::vector<std::string> filters(random.Below(5));
      for (std::string& filter : filters) filter = RandomTokens(random, true);
      request = {SubjectFilter(filters), random.Below(4) == 0 ? 0 : random.Below(1600)};
    }
    CountEach(log, requests);
    for (const CountRequest& request : requests) {
      ASSERT_EQ(request.count, log.Count(request.filter, request.from)) << "seed " << seed;
    }
  }
}

TEST(LogSearch, OneLateReaderDoesNotMakeAllOthersVisitEachSubject) {
  MessageLog log;
  for (int i = 0; i < 5000; ++i) log.Append("s." + std::to_string(i), "", "", 1);
  std::vector<CountRequest> requests(100, {SubjectFilter({"s.*"}), 4901});
  requests.back().from = 1;
  const uint64_t steps = CountEach(log, requests);
  EXPECT_LT(steps + log.search_steps(), 5 * 5000U);
  EXPECT_EQ(requests.front().count, 100U);
  EXPECT_EQ(requests.back().count, 5000U);
}

TEST(LogSearch, CostsNoMoreInALogOfTenTimesTheSize) {
  const auto steps = [](int size) {
    MessageLog log;
    for (int i = 0; i < size; ++i) {
      log.Append("s." + std::to_string(i % 10) + "." + std::to_string(i), "", "", 1);
    }
    log.Append("s.3.rare", "", "", 1);
    EXPECT_EQ(log.Next(SubjectFilter({"s.*.rare"}), 1), log.state().last_sequence);
    EXPECT_EQ(log.Count(SubjectFilter({"s.*.rare", "s.1.1", "s.1.11"}), 1), 3U);
    EXPECT_EQ(log.Count(SubjectFilter({"s.>"}), log.state().last_sequence - 4), 5U);
    EXPECT_EQ(log.Last("s.*.7"), 8U);
    EXPECT_EQ(log.Last("s.>"), log.state().last_sequence);
    return log.search_steps();
  };
  EXPECT_LE(steps(20'000), steps(2000) * 3 / 2);
}

TEST(SequenceSet, AnswersLikeASet) {
  for (const uint64_t seed : TestSeeds(Rounds(10U))) {
    base::Random random(seed);
    SequenceSet set;
    std::vector<uint64_t> list;
    uint64_t last = 0;
    for (int step = 0; step < 6000; ++step) {
      if (list.empty() || random.Below(10) < (step < 3000 ? 8U : 1U)) {
        last += random.Below(500) == 0 ? uint64_t{1} << 33 : 1 + random.Below(3);
        set.Append(list.emplace_back(last));
        continue;
      }
      const auto at = static_cast<ptrdiff_t>(random.Below(2) * (random.Next() % list.size()));
      const uint64_t near = list[random.Next() % list.size()] + random.Below(3) - 1;
      set.Erase(list[static_cast<size_t>(at)]);
      list.erase(list.begin() + at);
      const auto from = std::lower_bound(list.begin(), list.end(), near);
      const auto behind = std::upper_bound(list.begin(), list.end(), near);
      ASSERT_EQ(set.CountFrom(near), static_cast<uint64_t>(list.end() - from));
      ASSERT_EQ(set.LastUpTo(near), behind == list.begin() ? 0 : behind[-1]);
      uint64_t next = 0;
      set.ForEachFrom(near, [&](uint64_t one) { return (next = one) == 0; });
      ASSERT_EQ(next, from == list.end() ? 0 : *from);
    }
  }
}

}  // namespace
}  // namespace martlet::store
