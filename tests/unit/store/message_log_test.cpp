#include "store/message_log.h"

#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::store {
namespace {

struct Kept {
  uint64_t sequence;
  std::string subject;
};

bool Matches(const std::string& filter, const std::string& subject) {
  return filter == subject || filter == ">" ||
         (filter.ends_with(".*") && subject.starts_with(filter.substr(0, filter.size() - 1)) &&
          subject.find('.', filter.size() - 1) == std::string::npos);
}

// All questions against a plain list.
TEST(MessageLog, AnswersLikeAList) {
  const std::vector<std::string> subjects = {"a", "a.b", "a.c", "b.c", "b.d"};
  const std::vector<std::string> filters = {">", "a", "a.*", "b.*", "b.d", "none"};
  for (const uint64_t seed : TestSeeds(Rounds(60U))) {
    base::Random random(seed);
    MessageLog log;
    std::vector<Kept> list;
    for (int step = 0; step < 600; ++step) {
      if (random.Below(3) != 0) {
        const std::string& subject = subjects[random.Below(random.Below(2) == 0 ? 5 : 1)];
        list.push_back({log.Append(subject, "", "x", step), subject});
      } else if (!list.empty()) {
        const size_t at = random.Below(static_cast<uint32_t>(list.size()));
        ASSERT_TRUE(log.Remove(list[at].sequence));
        ASSERT_FALSE(log.Remove(list[at].sequence));
        list.erase(list.begin() + static_cast<ptrdiff_t>(at));
      }
    }
    const uint64_t last = log.state().last_sequence;
    for (const std::string& filter : filters) {
      const SubjectFilter wanted(std::vector<std::string>{filter});
      for (int i = 0; i < 20; ++i) {
        const uint64_t from = 1 + random.Below(static_cast<uint32_t>(last) + 2);
        uint64_t next = 0;
        uint64_t before = 0;
        uint64_t count = 0;
        for (const Kept& one : list) {
          if (!Matches(filter, one.subject)) continue;
          if (one.sequence >= from && next == 0) next = one.sequence;
          if (one.sequence >= from) ++count;
          if (one.sequence <= from) before = one.sequence;
        }
        ASSERT_EQ(log.Next(wanted, from), next) << filter << " from " << from;
        ASSERT_EQ(log.Count(wanted, from), count) << filter << " from " << from;
        ASSERT_EQ(log.Last(filter, from), before) << filter << " up to " << from;
      }
    }
    ASSERT_EQ(log.state().messages, list.size());
    ASSERT_EQ(log.removed(), log.RemovedSequences().size());
  }
}

TEST(MessageLog, KnowsTheEndsOfASubjectThatShrinks) {
  const SubjectFilter wanted(std::vector<std::string>{"a"});
  for (const uint64_t seed : TestSeeds(20)) {
    base::Random random(seed);
    MessageLog log;
    uint64_t first = 1;
    uint64_t last = 0;
    while (last < 600) last = log.Append("a", "", "x", 1);
    while (first < last) {
      ASSERT_TRUE(log.Remove(random.Below(2) == 0 ? first++ : last--));
      ASSERT_EQ(log.Next(wanted, 1), first);
      ASSERT_EQ(log.Last("a", log.state().last_sequence), last);
    }
  }
}

TEST(MessageLog, FindsATime) {
  MessageLog log(100);
  EXPECT_EQ(log.state().first_sequence, 100u);
  for (int64_t i = 0; i < 50; ++i) log.Append("s", "", "x", 1000 + i * 10);
  log.Remove(110);
  EXPECT_EQ(log.FromTime(0), 100u);
  EXPECT_EQ(log.FromTime(1001), 101u);
  EXPECT_EQ(log.FromTime(1100), 111u);
  EXPECT_EQ(log.FromTime(9999), 150u);
}

TEST(MessageLog, ReturnsHeadersAndBodyAsOne) {
  MessageLog log;
  log.Append("s", "NATS/1.0\r\n\r\n", "body", 5);
  StoredMessage message;
  ASSERT_TRUE(log.Read(1, message));
  EXPECT_EQ(message.payload(), "NATS/1.0\r\n\r\nbody");
  EXPECT_EQ(message.time_ns, 5);
  EXPECT_FALSE(log.Read(0, message));
  EXPECT_FALSE(log.Read(2, message));
}

}  // namespace
}  // namespace martlet::store
