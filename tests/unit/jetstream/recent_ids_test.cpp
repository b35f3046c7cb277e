#include "jetstream/stream/recent_ids.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::jetstream {
namespace {

uint64_t SequenceOfId(const RecentIds& ids, const std::string& text) {
  return ids.Find(text).value_or(RecentIds::Id()).sequence;
}

TEST(RecentIds, FindsTheNewestOfEachTextInALargeWindow) {
  constexpr uint64_t kTexts = 28'000;
  RecentIds ids;
  for (uint64_t at = 0; at < kTexts + 1000; ++at) {
    ids.Add(std::to_string(at % kTexts), at, static_cast<int64_t>(at));
    ids.Index(1);
  }
  ids.ForgetUpTo(1999);
  for (uint64_t text = 0; text < kTexts; ++text) {
    const uint64_t wanted = text < 1000 ? kTexts + text : text < 2000 ? 0 : text;
    ASSERT_EQ(SequenceOfId(ids, std::to_string(text)), wanted);
  }
}

TEST(RecentIds, IndexingAllAtOnceKeepsTheNewestOfEachText) {
  constexpr uint64_t kTexts = 20'000;
  RecentIds ids;
  for (uint64_t at = 0; at < 2 * kTexts; ++at) ids.Add(std::to_string(at % kTexts), at, 1);
  ids.IndexAll();
  for (uint64_t text = 0; text < kTexts; ++text)
    ASSERT_EQ(SequenceOfId(ids, std::to_string(text)), kTexts + text);
}

TEST(RecentIds, ItsTablesGrowAtDifferentTimes) {
  constexpr size_t kBatch = 1000;
  RecentIds ids;
  for (size_t batch = 0; batch < 130; ++batch) {
    const size_t before = ids.capacity();
    for (size_t at = batch * kBatch; at < (batch + 1) * kBatch; ++at) {
      ids.Add(std::to_string(at), at, 1);
      ids.Index(1);
    }
    // A table doubles when it is seven eighths full.
    ASSERT_LT((ids.capacity() - before) * 7 / 8, 12 * kBatch);
  }
}

TEST(RecentIds, AnswersLikeAList) {
  for (const uint64_t seed : TestSeeds(Rounds(20U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    RecentIds ids;
    std::map<uint64_t, std::string> model;  // a time is its sequence
    const auto fill = [&](RecentIds& into, uint64_t from, uint64_t count) {
      for (uint64_t at = from; at < from + count; ++at) {
        model[at] = std::to_string(random.Below(9000)) +
                    std::string(random.Below(3000) == 0 ? 60'000 : 9, 'x');
        into.Add(model[at], at, static_cast<int64_t>(at));
      }
    };
    uint64_t next = 100'000;
    for (uint64_t first = next - 3000; first > 90'000; first -= 3000) {
      RecentIds older;
      fill(older, first, 3000);
      ids.AddOlder(older);
    }
    for (int step = 0; step < 30; ++step) {
      const uint32_t count = 1 + random.Below(2U << random.Below(14));
      fill(ids, next, count);
      next += count;
      ids.Index(random.Below(2 * count));
      ASSERT_EQ(ids.oldest().sequence, model.begin()->first);
      ASSERT_EQ(ids.newest().text, model.rbegin()->second);
      const uint64_t old = next - 1 - random.Below(4U << random.Below(15));
      ids.ForgetUpTo(static_cast<int64_t>(old));
      std::map<std::string, uint64_t> newest;
      for (const auto& [at, text] : model) newest[text] = at > old ? at : 0;
      model.erase(model.begin(), model.upper_bound(old));
      if (random.Below(5) == 0) ids.AddChunks(ids.TakeChunks());
      if (random.Below(2) == 0) continue;
      ids.IndexAll();
      for (const auto& [text, at] : newest) ASSERT_EQ(SequenceOfId(ids, text), at);
    }
  }
}

TEST(RecentIds, KeepsTheFormatOfItsChunks) {
  RecentIds ids;
  ids.Add("a", 5, 7);
  ids.Add("bc", 6, 207);
  const std::string chunk("\5\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\0\0\1a\1\310\1\2bc", 26);
  EXPECT_EQ(ids.TakeChunks(), std::vector{chunk});
  for (size_t bytes = 0; bytes <= chunk.size(); ++bytes)
    EXPECT_EQ(RecentIds::IsChunk(chunk.substr(0, bytes)), bytes == 20 || bytes == 26);
}

}  // namespace
}  // namespace martlet::jetstream
