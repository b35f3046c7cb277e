#include "delivery/shard_messages.h"

#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

// A payload with the CR LF that stands behind it in memory.
struct Payload {
  explicit Payload(size_t bytes) : line(bytes, 'p') { line += "\r\n"; }
  std::string_view text() const { return std::string_view(line).substr(0, line.size() - 2); }
  std::string line;
};

MessageRecord Example(const Payload& payload) {
  MessageRecord record;
  record.kind = RecordKind::kQueuePick;
  record.publisher = 0x123456789abcdefULL;
  record.tried = 0x8000000000000001ULL;
  record.publisher_shard = 63;
  record.origin = Origin::kServer;
  record.queue = "queue";
  record.message = {.account = 77,
                    .subject = "a.subject",
                    .reply = "reply",
                    .header_size_text = "004",
                    .size_text = "000000009",
                    .header_bytes = 4,
                    .payload = payload.text()};
  return record;
}

void ExpectEqual(const MessageRecord& a, const MessageRecord& b) {
  EXPECT_EQ(a.kind, b.kind);
  EXPECT_EQ(a.publisher, b.publisher);
  EXPECT_EQ(a.tried, b.tried);
  EXPECT_EQ(a.publisher_shard, b.publisher_shard);
  EXPECT_EQ(a.origin, b.origin);
  EXPECT_EQ(a.queue, b.queue);
  EXPECT_EQ(a.message.account, b.message.account);
  EXPECT_EQ(a.message.subject, b.message.subject);
  EXPECT_EQ(a.message.reply, b.message.reply);
  EXPECT_EQ(a.message.header_size_text, b.message.header_size_text);
  EXPECT_EQ(a.message.size_text, b.message.size_text);
  EXPECT_EQ(a.message.header_bytes, b.message.header_bytes);
  EXPECT_EQ(a.message.payload, b.message.payload);
  EXPECT_EQ(a.message.payload_line(0), b.message.payload_line(0));
  EXPECT_EQ(a.message.is_private, b.message.is_private);
  EXPECT_EQ(a.message.is_in_transfer, b.message.is_in_transfer);
  EXPECT_EQ(a.message.shown_subject, b.message.shown_subject);
  EXPECT_EQ(a.message.leaf_origin(), b.message.leaf_origin());
  EXPECT_EQ(a.message.trail(), b.message.trail());
  EXPECT_EQ(a.message.stride, b.message.stride);
  EXPECT_EQ(a.route, b.route);
  EXPECT_EQ(a.shared, b.shared);
}

TEST(MessageRecord, ComesBackAsItWas) {
  for (const size_t bytes : {size_t{0}, size_t{1}, size_t{9}, MessageRecord::kInlineBytesMax}) {
    const Payload payload(bytes);
    MessageRecord record = Example(payload);
    for (const RecordKind kind :
         {RecordKind::kMessage, RecordKind::kQueuePick, RecordKind::kBounce}) {
      record.kind = kind;
      std::vector<char> memory(record.EncodedBytes());
      record.Encode(memory.data());
      EXPECT_EQ(KindOf(memory), kind);
      ExpectEqual(MessageRecord::Decode(memory), record);
      EXPECT_EQ(BurdenOf(memory), 0u);
    }
  }
}

TEST(MessageRecord, IsSimpleOnlyWithoutARareField) {
  const Payload payload(9);
  MessageRecord simple = Example(payload);
  simple.kind = RecordKind::kMessage;
  simple.tried = 0;
  simple.queue = {};
  const subject::Generations::Stamp stamp = {.at = {1, 2, 3, 4}, .sum = 5};
  const std::vector<const subject::Filter*> filters(3);
  simple.passed = subject::PassedFilters::Of(stamp, filters);
  std::vector<char> memory(simple.EncodedBytes());
  simple.Encode(memory.data());
  ASSERT_TRUE(SimpleRecord::Is(memory));
  const SimpleRecord decoded = SimpleRecord::Decode(memory);
  EXPECT_EQ(decoded.message.subject, "a.subject");
  EXPECT_EQ(decoded.message.payload_line(0), payload.line);
  EXPECT_EQ(decoded.source.id, simple.publisher);
  EXPECT_EQ(decoded.passed.filters.size(), 3u);
  EXPECT_EQ(decoded.passed.stamp->at, stamp.at);

  std::vector<MessageRecord> others(8, simple);
  others[0].message.is_private = true;
  others[1].message.is_in_transfer = true;
  others[2].message.shown_subject = "shown";
  others[3].message.set_leaf_origin("origin");
  others[4].message.stride = 40;
  others[5].route = 7;
  others[6].copies = 16;
  others[7].message.leaf_origin_data = "0123456789";
  others[7].message.trail_bytes = 10;
  for (const MessageRecord& other : others) {
    memory.resize(other.EncodedBytes());
    other.Encode(memory.data());
    EXPECT_FALSE(SimpleRecord::Is(memory));
    ExpectEqual(MessageRecord::Decode(memory), other);
  }
}

TEST(MessageRecord, EmptyTextsStayEmpty) {
  const Payload payload(0);
  MessageRecord record;
  record.message.subject = "s";
  record.message.size_text = "0";
  record.message.payload = payload.text();
  std::vector<char> memory(record.EncodedBytes());
  record.Encode(memory.data());
  ExpectEqual(MessageRecord::Decode(memory), record);
}

TEST(MessageRecord, LargePayloadTravelsByReference) {
  const Payload payload(100'000);
  MessageRecord record = Example(payload);
  record.shared = SharedPayload::Copy(record.message.payload_line(0));
  std::vector<char> memory(record.EncodedBytes());
  EXPECT_LT(memory.size(), 200u);
  record.Encode(memory.data());
  const MessageRecord decoded = MessageRecord::Decode(memory);
  ExpectEqual(decoded, record);
  EXPECT_EQ(decoded.message.payload.data(), record.shared->bytes().data());
  EXPECT_EQ(BurdenOf(memory), 100'002u);
  DiscardRecord(memory);  // the last one to let go frees it; the sanitizer tells
}

TEST(MessageRecord, ManyCopiesAreABurdenToo) {
  const Payload payload(10);
  MessageRecord record = Example(payload);
  for (const auto& [copies, burden] :
       {std::pair{15u, size_t{0}}, {16u, 16 * kBytesOfCopy}, {50'000u, 50'000 * kBytesOfCopy}}) {
    record.copies = copies;
    std::vector<char> memory(record.EncodedBytes());
    record.Encode(memory.data());
    EXPECT_EQ(BurdenOf(memory), burden);
    EXPECT_EQ(record.Burden(), burden);
  }
}

TEST(SharedPayload, LastOneToLetGoFreesItOnWhateverThread) {
  SharedPayload* shared = SharedPayload::Copy("hello\r\n");
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    shared->Acquire();
    threads.emplace_back([shared] {
      EXPECT_EQ(shared->bytes(), "hello\r\n");
      shared->Release();
    });
  }
  shared->Release();
  for (std::thread& thread : threads) thread.join();
}

TEST(PlainRecords, ComeBackAsTheyWere) {
  const StallRecord stall{RecordKind::kStall, 2, 99};
  const std::span<const char> bytes(reinterpret_cast<const char*>(&stall), sizeof stall);
  EXPECT_EQ(KindOf(bytes), RecordKind::kStall);
  const auto decoded = DecodePlain<StallRecord>(bytes);
  EXPECT_EQ(decoded.milliseconds, 2u);
  EXPECT_EQ(decoded.publisher, 99u);
  EXPECT_EQ(BurdenOf(bytes), 0u);
  DiscardRecord(bytes);
}

}  // namespace
}  // namespace martlet::delivery
