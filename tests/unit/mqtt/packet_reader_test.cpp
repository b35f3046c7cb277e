#include "mqtt/packet_reader.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "samples.h"

namespace martlet::mqtt {
namespace {

using Result = PacketReader::Result;

// Each packet and its body. A chunk is overwritten as soon as the reader has to be done with it.
std::vector<std::string> ReadChunks(std::vector<std::string> chunks) {
  PacketReader reader;
  std::vector<std::string> found;
  for (std::string& chunk : chunks) {
    reader.Push(chunk);
    for (Packet packet; reader.Next(SIZE_MAX, packet) == Result::kPacket;)
      found.insert(found.end(), {std::string(packet.bytes), std::string(packet.body)});
    reader.Save();
    chunk.assign(chunk.size(), '\xff');
  }
  EXPECT_EQ(reader.unfinished(), "");
  return found;
}

TEST(MqttPacketReader, AnySplitGivesTheSamePackets) {
  std::string stream;
  std::vector<std::string> expected;
  for (const size_t size : {0U, 1U, 128U, 0U, 5U}) {
    const std::string body(size, '\x80');
    const std::string packet = Bytes("30 ['" + body + "']");
    expected.insert(expected.end(), {packet, body});
    stream += packet;
  }
  for (size_t first = 0; first <= stream.size(); ++first) {
    for (size_t second = first; second <= stream.size(); ++second) {
      ASSERT_EQ(ReadChunks({stream.substr(0, first), stream.substr(first, second - first),
                            stream.substr(second)}),
                expected);
    }
  }
}

TEST(MqttPacketReader, JudgesALengthBeforeTheBodyComes) {
  const struct {
    const char* bytes;
    size_t limit;
    Result result;
  } cases[] = {{"30 01 00", 3, Result::kPacket},
               {"30 01 00", 2, Result::kTooLarge},
               {"30 80 01", 131, Result::kNeedMore},
               {"30 80 01", 130, Result::kTooLarge},
               {"30 ff ff ff 7f", size_t{kVarintMax} + 5, Result::kNeedMore},
               {"30 ff ff ff 7f", size_t{kVarintMax} + 4, Result::kTooLarge},
               {"30 ff ff ff", 10, Result::kNeedMore},
               {"30 80 80 80 80", SIZE_MAX, Result::kMalformed}};
  for (const auto& one : cases) {
    const std::string bytes = Bytes(one.bytes);
    for (const size_t step : {size_t{1}, bytes.size()}) {
      PacketReader reader;
      Packet packet;
      Result result = Result::kNeedMore;
      for (size_t at = 0; at < bytes.size() && result == Result::kNeedMore; at += step) {
        reader.Push(std::string_view(bytes).substr(at, step));
        result = reader.Next(one.limit, packet);
      }
      EXPECT_EQ(result, one.result) << one.bytes << " in steps of " << step;
    }
  }
}

TEST(MqttPacketReader, ARunEndsAtItsLimitAtAnotherTopicAndAtAPartOfAPacket) {
  const std::string bytes = Bytes("30[<a>01] 30[<a>02] 30[<a>03] 30[<a>04] 30[<b>05] 30 04 <b>");
  constexpr size_t kPrefix = 5;
  PacketReader reader;
  Packet packet;
  reader.Push(bytes);
  ASSERT_EQ(reader.Next(99, packet), Result::kPacket);
  EXPECT_EQ(static_cast<const void*>(packet.bytes.data()), bytes.data());
  EXPECT_TRUE(reader.IsRunAhead(packet, kPrefix));
  EXPECT_EQ(reader.TakeRun(packet, kPrefix, 2), Bytes("30[<a>02] 30[<a>03]"));
  EXPECT_EQ(reader.TakeRun(packet, kPrefix, 9), Bytes("30[<a>04]"));
  EXPECT_FALSE(reader.IsRunAhead(packet, kPrefix));
  ASSERT_EQ(reader.Next(99, packet), Result::kPacket);
  EXPECT_FALSE(reader.IsRunAhead(packet, kPrefix));
  EXPECT_EQ(reader.TakeRun(packet, kPrefix, 9), "");

  EXPECT_EQ(reader.Next(99, packet), Result::kNeedMore);
  reader.Save();
  EXPECT_EQ(reader.unfinished(), Bytes("30 04 <b>"));
  EXPECT_EQ(reader.Peek(), 0x30);
  reader.Push("\x06\xc0");
  ASSERT_EQ(reader.Next(99, packet), Result::kPacket);
  EXPECT_EQ(reader.Peek(), 0xc0);
  EXPECT_EQ(reader.TakeRest(), "\xc0");
  EXPECT_EQ(reader.Peek(), -1);
}

}  // namespace
}  // namespace martlet::mqtt
