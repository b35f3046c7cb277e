#include "companion/migrate/comparison.h"

#include <algorithm>
#include <iterator>
#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fresh_seeds.h"

namespace martlet::migrate {
namespace {

using Sequences = std::set<uint64_t>;

StoredMessage MessageFrom(const Sequences& stream, uint64_t sequence) {
  const auto found = stream.lower_bound(sequence);
  return found == stream.end() ? StoredMessage() : StoredMessage{*found};
}

// Returns the number of rounds. `width` may be less than the number of open lanes.
int WalkToEnd(Walk& walk, const Sequences& source, const Sequences& copy, size_t width = 8) {
  for (int rounds = 0;; ++rounds) {
    const std::vector<uint64_t> probes = walk.Probes(rounds % 3 == 2 ? 1 : width);
    if (probes.empty()) return rounds;
    for (size_t i = 0; i < probes.size(); ++i) {
      walk.Take(i, MessageFrom(source, probes[i]), MessageFrom(copy, probes[i]), false);
    }
  }
}

StreamFacts WithGaps(uint64_t first, uint64_t last, std::vector<uint64_t> deleted) {
  return {.name = "S",
          .state = {last - first + 1 - deleted.size(), 0, first, last},
          .deleted = std::move(deleted)};
}

TEST(MigrateComparison, EachPartOfAMessageCounts) {
  const StoredMessage source = {1, "2026-01-01T01:00:00Z", "a", "NATS/1.0\r\nK: v\r\n\r\n", "YQ=="};
  const auto with = [&](std::string StoredMessage::*part, const char* text) {
    StoredMessage copy = source;
    copy.*part = text;
    return DifferenceOf(source, copy);
  };
  EXPECT_EQ(with(&StoredMessage::time, "2026-01-01T01:00:00.000000001Z"), "timestamp");
  EXPECT_EQ(with(&StoredMessage::time, "2026-01-01T02:00:00+01:00"), "");
  EXPECT_EQ(with(&StoredMessage::subject, "b"), "subject");
  EXPECT_EQ(with(&StoredMessage::headers, "NATS/1.0\r\nK: w\r\n\r\n"), "headers");
  EXPECT_EQ(with(&StoredMessage::headers, "NATS/1.0\r\nNats-Expected-Stream: S\r\nK: v\r\n\r\n"),
            "");
  EXPECT_EQ(with(&StoredMessage::data, ""), "payload");
}

TEST(MigrateComparison, OnlyATtlThatEndsExcusesAMessage) {
  const auto with = [](const std::string& ttl) {
    return IsExpiring({1, "1970-01-01T00:00:10Z", "a", "NATS/1.0\r\nNats-TTL: " + ttl + "\r\n\r\n"},
                      70'000'000'000);
  };
  EXPECT_TRUE(with("1m"));
  EXPECT_FALSE(with("2m"));
  EXPECT_FALSE(with("never"));
}

TEST(MigrateComparison, AWalkFindsEveryExtraAndStopsAtTheFirstLoss) {
  std::mt19937_64 random(FreshSeed(1));
  for (int round = 0; round < 500; ++round) {
    Sequences source, copy;
    const uint64_t spacing = 1 + random() % 9;
    for (uint64_t sequence = 1; sequence <= 120; ++sequence) {
      if (random() % spacing != 0) continue;
      if (random() % 60 != 0) copy.insert(sequence);
      if (random() % 5 != 0) source.insert(sequence);
    }
    Walk walk(10, 100, 1 + random() % 12);
    WalkToEnd(walk, source, copy);
    const std::vector<uint64_t> found = walk.TakeExtras();
    uint64_t sequence = 11;
    for (; sequence <= 100 && (copy.contains(sequence) || !source.contains(sequence)); ++sequence) {
      EXPECT_EQ(std::ranges::count(found, sequence),
                copy.contains(sequence) && !source.contains(sequence) ? 1 : 0);
    }
    EXPECT_EQ(walk.verified(), sequence - 1);
    EXPECT_EQ(walk.fault().empty(), sequence > 100 || copy.upper_bound(sequence) == copy.end());
    for (const uint64_t extra : found) EXPECT_FALSE(source.contains(extra));
  }
}

TEST(MigrateComparison, AWalkThatIsInterruptedClaimsNoMoreThanItHasSeen) {
  Walk walk(0, 100, 10);
  ASSERT_THAT(walk.Probes(2), testing::ElementsAre(1, 11));
  walk.Take(0, {3}, {3}, false);
  walk.Take(1, {20}, {20}, false);
  EXPECT_EQ(walk.verified(), 3U);
}

TEST(MigrateComparison, AGapCostsOneRound) {
  const Sequences stream = {1, uint64_t{1} << 50U};
  Walk walk(0, uint64_t{1} << 51U, 1);
  EXPECT_LE(WalkToEnd(walk, stream, stream), 2);
  EXPECT_EQ(walk.verified(), uint64_t{1} << 51U);
}

TEST(MigrateComparison, GapsShowWhatEqualCountsHide) {
  const auto difference = CompareGaps(WithGaps(1, 9, {4, 6}), WithGaps(1, 9, {5, 6}));
  EXPECT_THAT(difference->extras, testing::ElementsAre(4));
  EXPECT_TRUE(difference->lacks);
  EXPECT_TRUE(CompareGaps(WithGaps(1, 9, {}), WithGaps(2, 9, {}))->lacks);
  EXPECT_THAT(CompareGaps(WithGaps(1, 9, {9}), WithGaps(1, 8, {}))->extras, testing::IsEmpty());
  EXPECT_FALSE(CompareGaps(WithGaps(1, 9, {}), {"S"}));
}

}  // namespace
}  // namespace martlet::migrate
