#include "jetstream/stream/recent_ids.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>

#include <gtest/gtest.h>

#include "base/split_text_map.h"

namespace martlet::jetstream {
namespace {

TEST(RecentIds, FindsTheNewestOfEachTextInALargeWindow) {
  constexpr uint64_t kTexts = 2 * base::SplitTextMap<int>::kWholeMax;
  RecentIds ids;
  for (uint64_t at = 0; at < kTexts + 1000; ++at) {
    ids.Add(std::to_string(at % kTexts), at, static_cast<int64_t>(at));
    ids.Index(1);
  }
  ids.ForgetUpTo(1999);
  for (uint64_t text = 0; text < kTexts; ++text) {
    const RecentIds::Id* const found = ids.Find(std::to_string(text));
    const uint64_t wanted = text < 1000 ? kTexts + text : text < 2000 ? 0 : text;
    ASSERT_EQ(found == nullptr ? 0 : found->sequence, wanted);
  }
}

TEST(RecentIds, ItsTablesGrowAtDifferentTimes) {
  constexpr size_t kBatch = 1000;
  base::SplitTextMap<int> map;
  std::deque<std::string> keys;
  size_t rehashed_max = 0;
  for (int batch = 0; batch < 130; ++batch) {
    size_t rehashed = 0;
    for (size_t i = 0; i < kBatch; ++i) {
      auto& part = map.PartOf(keys.emplace_back(std::to_string(keys.size())));
      const size_t capacity = part.capacity();
      part.emplace(keys.back(), 0);
      if (part.capacity() != capacity) rehashed += part.size();
    }
    rehashed_max = std::max(rehashed_max, rehashed);
  }
  EXPECT_LT(rehashed_max, 12 * kBatch);
}

}  // namespace
}  // namespace martlet::jetstream
