#include "subject/match_cache.h"

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::subject {
namespace {

class MatchCacheTest : public testing::Test {
 protected:
  ~MatchCacheTest() override {
    for (const auto& subscriber : subscribers_) index_.Remove(kShard, *subscriber);
  }
  void Add(std::string_view filter, unsigned shard = kShard) {
    subscribers_.push_back(std::make_unique<Subscriber>());
    index_.Add(shard, kGlobalAccount, filter, {}, *subscribers_.back());
  }
  // Asks for all in turn; how many the cache knew.
  uint64_t HitsOf(const std::vector<std::string>& subjects) {
    const uint64_t before = cache_.stats().hits;
    for (const std::string& subject : subjects) cache_.Match(kGlobalAccount, subject);
    return cache_.stats().hits - before;
  }
  static std::vector<std::string> Numbered(size_t count, const std::string& before) {
    std::vector<std::string> subjects;
    for (size_t i = 0; i < count; ++i) subjects.push_back(before + std::to_string(i));
    return subjects;
  }

  static constexpr unsigned kShard = 1;
  SubjectIndex index_{2};
  MatchCache cache_{index_, kShard};
  std::vector<std::unique_ptr<Subscriber>> subscribers_;
};

TEST_F(MatchCacheTest, SixThousandHotSubjectsHit) {
  const std::vector<std::string> subjects = Numbered(6000, "orders.");
  for (int round = 0; round < 20; ++round) HitsOf(subjects);
  // Hashes differ in each process: in one of ten, some set has to take more than it has places.
  EXPECT_GE(HitsOf(subjects), subjects.size() * 99 / 100);
}

TEST_F(MatchCacheTest, SubjectsOfAnyLengthAreToldApart) {
  // Around the bytes that an entry holds itself; they differ in the last one only.
  for (const size_t bytes : {1U, 3U, 7U, 8U, 9U, 16U, 39U, 40U, 41U, 64U, 300U}) {
    const std::string a(bytes, 'a');
    std::string b = a;
    b.back() = 'b';
    Add(a);
    for (int i = 0; i < 4; ++i) {
      EXPECT_EQ(cache_.Match(kGlobalAccount, a).plain.size(), 1u) << bytes;
      EXPECT_EQ(cache_.Match(kGlobalAccount, b).plain.size(), 0u) << bytes;
    }
  }
}

TEST_F(MatchCacheTest, SubjectsUsedOnceLeaveTheHotOnesAlone) {
  const std::vector<std::string> hot = Numbered(1000, "hot.");
  for (int round = 0; round < 5; ++round) HitsOf(hot);
  HitsOf(Numbered(Rounds(200'000), "_INBOX."));
  EXPECT_GE(HitsOf(hot), hot.size() * 9 / 10);  // a tag may be seen twice by chance
}

TEST_F(MatchCacheTest, OfAFullSetOneGoesThatWasNotAskedFor) {
  // Nine subjects of one set, which has eight places.
  constexpr size_t kSets = 4096;
  std::vector<std::string> subjects;
  const uint64_t set = SubjectIndex::HashOf(kGlobalAccount, "x.0") % kSets;
  for (int i = 0; subjects.size() < 9; ++i) {
    std::string subject = "x." + std::to_string(i);
    if (SubjectIndex::HashOf(kGlobalAccount, subject) % kSets == set) subjects.push_back(subject);
  }
  const std::string ninth = subjects.back();
  subjects.pop_back();
  for (int round = 0; round < 60; ++round) HitsOf(subjects);
  ASSERT_EQ(HitsOf(subjects), 8u);
  const std::vector<std::string> favourite = {subjects[3]};
  for (int round = 0; round < 3; ++round) {
    HitsOf(favourite);
    HitsOf({ninth, ninth});
  }
  EXPECT_EQ(HitsOf({ninth}), 1u);
  EXPECT_EQ(HitsOf(favourite), 1u);
}

TEST_F(MatchCacheTest, TellsWhatTheAskingShardHas) {
  Add("a.*");
  Add("a.b");
  for (int i = 0; i < 3; ++i) {
    const MatchResult& match = cache_.Match(kGlobalAccount, "a.b");
    EXPECT_EQ(match.local_filters, 2u);
    ASSERT_NE(match.first_local, nullptr);
    EXPECT_EQ(match.first_local->members().size(), 1u);
  }
  MatchResult of_other;
  index_.Match(kGlobalAccount, "a.b", SubjectIndex::HashOf(kGlobalAccount, "a.b"), 0, of_other);
  EXPECT_EQ(of_other.local_filters, 0u);
  EXPECT_EQ(of_other.plain_shards, 0b10u);
}

TEST_F(MatchCacheTest, MemoOfAnEntryThatWasTakenFindsOut) {
  Add("hot");
  MatchCache::Memo memo;
  for (int i = 0; i < 2; ++i) cache_.Match(kGlobalAccount, "hot", memo);
  const std::vector<std::string> others = Numbered(100'000, "other.");
  for (int round = 0; round < 2; ++round) HitsOf(others);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(cache_.MatchAgain(kGlobalAccount, "hot", memo).plain.size(), 1u);
  }
}

TEST_F(MatchCacheTest, ClearForgetsEverythingAndGoesOn) {
  std::vector<std::string> subjects = Numbered(1000, "near.");
  for (const std::string& far : Numbered(1000, std::string(100, 'x'))) subjects.push_back(far);
  Add(subjects.front());
  Add(subjects.back());
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 3; ++i) HitsOf(subjects);
    EXPECT_EQ(HitsOf(subjects), subjects.size());
    EXPECT_EQ(cache_.size(), subjects.size());
    cache_.Clear();
    EXPECT_EQ(cache_.size(), 0u);
    EXPECT_EQ(HitsOf(subjects), 0u);
    EXPECT_EQ(cache_.Match(kGlobalAccount, subjects.front()).plain.size(), 1u);
    EXPECT_EQ(cache_.Match(kGlobalAccount, subjects.back()).plain.size(), 1u);
  }
}

TEST_F(MatchCacheTest, MemoOfBeforeClearFindsOut) {
  Add("hot");
  MatchCache::Memo memo;
  for (int i = 0; i < 2; ++i) cache_.Match(kGlobalAccount, "hot", memo);
  cache_.Clear();
  MatchCache::Memo copy = memo;
  EXPECT_EQ(cache_.MatchAgain(kGlobalAccount, "hot", copy).plain.size(), 1u);
  // The first that is remembered now stands where "hot" stood, and took it as often.
  cache_.Clear();
  for (int i = 0; i < 2; ++i) cache_.Match(kGlobalAccount, "cold");
  EXPECT_EQ(cache_.MatchAgain(kGlobalAccount, "hot", memo).plain.size(), 1u);
}

TEST_F(MatchCacheTest, RepliesToOneClientShareAMatch) {
  Add("_INBOX.abc.*");
  Add("$JS.API.*.INFO");
  for (const std::string& subject : Numbered(100, "_INBOX.abc."))
    EXPECT_EQ(cache_.MatchOnce(kGlobalAccount, subject).plain.size(), 1U);
  EXPECT_EQ(cache_.stats().misses, 1U);
  EXPECT_TRUE(cache_.MatchOnce(kGlobalAccount + 1, "_INBOX.abc.1").empty());
}

TEST_F(MatchCacheTest, MatchOnceAgreesWithTheIndexWhileFiltersComeAndGo) {
  base::Random random(FreshSeed(1));
  const auto draw = [&](std::initializer_list<const char*> tokens) {
    return std::string(tokens.begin()[random.Below(static_cast<uint32_t>(tokens.size()))]);
  };
  for (unsigned round = 0; round < Rounds(50'000U); ++round) {
    if (const uint32_t what = random.Below(20); what == 0 && subscribers_.size() < 4) {
      // Mixed filters end the sharing for good, so they come late.
      const bool is_mixed = round > Rounds(40'000U) && random.Below(2) == 0;
      Add(draw({"a", "b"}) + (is_mixed ? ".*" : draw({"", ".a", ".a.a"})) +
          draw({".a", ".b", ".*", ".>"}));
    } else if (what == 1 && !subscribers_.empty()) {
      index_.Remove(kShard, *subscribers_.front());
      subscribers_.erase(subscribers_.begin());
    }
    const std::string subject = draw({"a.a", "a.a", "a.a", "a.a", "a", "b.a", "a.a.a", "a."}) +
                                draw({".a", ".b", ".c", ".", ".a.b"});
    MatchResult expected;
    index_.Match(kGlobalAccount, subject, expected);
    const MatchResult& once = cache_.MatchOnce(kGlobalAccount, subject);
    ASSERT_TRUE(once.plain == expected.plain) << subject << " in round " << round;
    ASSERT_TRUE(once.stamp.at == expected.stamp.at && once.stamp.IsCurrent());
  }
  EXPECT_GT(cache_.stats().hits, Rounds(2000U));
}

TEST_F(MatchCacheTest, PassedFiltersAreUsableUntilTheIndexChanges) {
  Add("a.b.*");
  const MatchResult& match = cache_.Match(kGlobalAccount, "a.b.c");
  const PassedFilters passed = PassedFilters::Of(match.stamp, match.plain);
  ASSERT_TRUE(passed.IsUsable());
  EXPECT_EQ(passed.filters.front()->local(kShard).front(), subscribers_.front().get());
  Add("a.b.c");
  EXPECT_FALSE(passed.IsUsable());
}

}  // namespace
}  // namespace martlet::subject
