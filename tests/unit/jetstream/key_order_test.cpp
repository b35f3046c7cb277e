#include "jetstream/consumer/key_order.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "jetstream/consumer/dead_letter_copy.h"
#include "jetstream/consumer/key_list.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/headers.h"
#include "rounds.h"

namespace martlet::jetstream {
namespace {

// The rule, as plainly as it can be written.
struct PlainOrder {
  struct Message {
    KeyHash key;
    bool is_out;
  };

  bool IsBusy(KeyHash key) const {
    return std::ranges::any_of(messages, [&](const auto& one) { return one.second.key == key; });
  }
  std::set<uint64_t> Ready() const {
    std::set<KeyHash> taken;
    for (const auto& [sequence, one] : messages) {
      if (one.is_out) taken.insert(one.key);
    }
    std::set<uint64_t> ready;
    for (const auto& [sequence, one] : messages) {
      if (taken.insert(one.key).second) ready.insert(sequence);
    }
    return ready;
  }

  std::map<uint64_t, Message> messages;
};

void StepBoth(base::Random& random, uint32_t keys, uint64_t& last, KeyOrder& order,
              PlainOrder& plain) {
  const uint32_t choice = random.Below(plain.messages.size() > 150 ? 14 : 8);
  if (choice < 4) {
    last += 1 + (random.Below(20) == 0 ? uint64_t{1} << random.Below(40) : 0);
    const KeyHash key = 1 + random.Below(keys);
    ASSERT_EQ(order.IsBusy(key), plain.IsBusy(key));
    const bool is_out = !plain.IsBusy(key);
    is_out ? order.AddOut(last, key) : order.AddHeld(last, key);
    plain.messages[last] = {key, is_out};
  } else if (const uint64_t ready = order.next_ready(); choice == 4 && ready != 0) {
    order.Release(ready);
    plain.messages.at(ready).is_out = true;
  } else if (!plain.messages.empty()) {
    const auto one = std::next(plain.messages.begin(),
                               random.Below(static_cast<uint32_t>(plain.messages.size())));
    ASSERT_EQ(order.IsHeld(one->first), !one->second.is_out);
    ASSERT_TRUE(order.End(one->first));
    ASSERT_FALSE(order.End(one->first));
    plain.messages.erase(one);
  }
}

TEST(KeyOrder, AgreesWithThePlainRule) {
  for (uint32_t seed = 1; seed <= Rounds(20U) && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    KeyOrder order;
    PlainOrder plain;
    uint64_t last = 0;
    for (int step = 0; step < 2000 && !HasFailure(); ++step) {
      StepBoth(random, seed % 2 == 0 ? 2 : 30, last, order, plain);
      const std::set<uint64_t> ready = plain.Ready();
      ASSERT_EQ(order.ready(), ready.size());
      ASSERT_EQ(order.next_ready(), ready.empty() ? 0 : *ready.begin());
      ASSERT_EQ(order.table().size(), plain.messages.size());
      ASSERT_EQ(order.table().first(), plain.messages.empty() ? 0 : plain.messages.begin()->first);
    }
  }
}

TEST(KeyOrder, NamesTheLargestBacklogAndWhatBlocksIt) {
  KeyOrder order;
  order.AddOut(1, 7);
  order.AddOut(2, 8);
  order.AddHeld(3, 7);
  order.AddHeld(4, 8);
  order.AddHeld(5, 8);
  const KeyOrder::Backlog largest = order.LargestBacklog();
  EXPECT_EQ(largest.key, 8U);
  EXPECT_EQ(largest.held, 2U);
  EXPECT_EQ(largest.first_held, 4U);
  EXPECT_EQ(largest.oldest, 2U);
}

TEST(KeyOrder, TheStoredHashIsCrc32c) {
  EXPECT_EQ(HashOfKey("123456789"), 0xE3069283U);
  EXPECT_EQ(HashOfKey(""), kNoKey);
}

TEST(KeyList, HasItsStoredForm) {
  using Rows = std::vector<std::pair<uint64_t, KeyHash>>;
  const Rows rows = {{1, 5}, {2, 5}, {40, 5}, {uint64_t{1} << 62U, UINT32_MAX}};
  std::string list;
  KeyListWriter add(list);
  for (const auto& [sequence, key] : rows) add(sequence, key);
  EXPECT_EQ(list, "352k2p|~~~~~~~~~~7~~~~~~3");
  Rows read;
  const auto note = [&](uint64_t sequence, KeyHash key) { read.emplace_back(sequence, key); };
  EXPECT_TRUE(ReadKeyList(list, note));
  EXPECT_EQ(read, rows);
  for (const char* const bad : {"2", "3", "30", "350", "35k", "35 ", "3~~~~~~4"})
    EXPECT_FALSE(ReadKeyList(bad, note)) << bad;
}

std::string KeyOf(const std::string& rule, std::string_view subject,
                  std::string_view headers = "") {
  QueueSettings settings;
  ConsumerConfig config;
  config.ack_policy = AckPolicy::kExplicit;
  config.metadata = {{kOrderByKey, rule}};
  EXPECT_EQ(ReadQueueSettings(config, settings), "");
  std::string buffer;
  return std::string(settings.order.value_or(KeyRule()).TextOf(subject, headers, buffer));
}

TEST(KeyRule, TakesTheSubjectSomeTokensOrAHeader) {
  EXPECT_EQ(KeyOf("subject", "a.b.c"), "a.b.c");
  EXPECT_EQ(KeyOf("tokens:2", "a.b.c"), "b");
  EXPECT_EQ(KeyOf(" tokens: 3, 1 ", "a.b.c.d"), "a.c");
  EXPECT_EQ(KeyOf("tokens:2,4", "a.b.c"), "");
  EXPECT_EQ(KeyOf("header:Id", "a", "NATS/1.0\r\nOther: 1\r\nId:  7 \r\n\r\n"), "7");
  EXPECT_EQ(KeyOf("header:Id", "a", "NATS/1.0\r\nid: 7\r\n\r\n"), "");
}

TEST(DeadLetterCopy, APublisherCannotForgeItsHeaders) {
  const std::string headers = DeadLetterHeaders(
      {"S", 1'000'000'000, "c", 5, 2, "term"},
      {9, 0, "s.a",
       "NATS/1.0\r\nNats-Subject: x\r\nA: 1\nnats-stream : y\r\nMartlet-Msg-Id: z\r\n"
       "Martlet-Stream-Created: w\r\n"
       "Nats-Trace-Dest: t\r\nNats-Expected-Stream: S\r\nNats-Schedule-Target: u\r\nA: 2",
       ""});
  EXPECT_EQ(
      headers,
      "NATS/1.0\r\nA: 1\r\nA: 2\r\nNats-Stream: S\r\nNats-Subject: s.a\r\nNats-Sequence: 9\r\n"
      "Nats-Time-Stamp: 1970-01-01T00:00:00Z\r\nMartlet-Stream-Created: 1970-01-01T00:00:01Z\r\n"
      "Martlet-Consumer: c\r\n"
      "Martlet-Deliveries: 2\r\nMartlet-Reason: term\r\nNats-Msg-Id: S.c.5.0.9\r\n\r\n");
}

TEST(DeadLetterCopy, AReasonIsOneShortLineOfText) {
  EXPECT_EQ(TerminatedReason("a\r\nB: \xFF"), "term: a  B: \xEF\xBF\xBD");
  EXPECT_EQ(Excerpt("aä", 2), "a");
  EXPECT_EQ(TerminatedReason(std::string(9999, 'x')).size(), 262U);
}

TEST(DeadLetterCopy, OnlyAStreamsAckCounts) {
  EXPECT_EQ(ReadPublishAnswer(R"({"stream":"D","seq":3,"duplicate":true})"), "");
  EXPECT_EQ(ReadPublishAnswer(R"({"error":{"description":"full"},"stream":"D","seq":0})"),
            "stream D refuses it: full");
  for (const char* const other : {"", "+OK", "{}", "null", R"({"stream":"D"})"})
    EXPECT_EQ(ReadPublishAnswer(other), std::nullopt) << other;
}

}  // namespace
}  // namespace martlet::jetstream
