// What consumers keep up to date step by step equals what a fresh look at the stream finds.
#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "fresh_seeds.h"
#include "one_stream.h"
#include "rounds.h"

namespace martlet::jetstream {
namespace {

uint64_t NumberAfter(const std::string& text, const std::string& key, size_t from = 0) {
  return std::stoull(text.substr(text.find("\"" + key + "\":", from) + key.size() + 3));
}

// The members of a consumer's info that a restart must keep.
std::vector<uint64_t> PositionIn(const std::string& info) {
  return {NumberAfter(info, "num_pending"),
          NumberAfter(info, "num_ack_pending"),
          NumberAfter(info, "num_redelivered"),
          NumberAfter(info, "consumer_seq"),
          NumberAfter(info, "stream_seq"),
          NumberAfter(info, "stream_seq", info.find("\"ack_floor\""))};
}

class ConsumerModel : public OneStream, public testing::WithParamInterface<uint64_t> {};
INSTANTIATE_TEST_SUITE_P(Seeds, ConsumerModel, testing::ValuesIn(TestSeeds(Rounds(12U))));

// A start counts the undelivered messages anew, drops pending ones that have gone, and reads the
// checkpoint with its changes.
TEST_P(ConsumerModel, ACrashAfterASaveChangesNothing) {
  const std::vector<std::string> filters = {"", R"(,"filter_subject":"s.*")",
                                            R"(,"filter_subjects":["s.a","s.b","s.c"])",
                                            R"(,"filter_subject":"s.a")"};
  base::Random random(GetParam());
  const std::string policy = GetParam() % 3 == 0 ? R"(,"deliver_policy":"last_per_subject")" : "";
  const auto put_consumer = [&] {
    PutConsumer(R"(,"max_ack_pending":-1,"ack_wait":3600000000000)" + policy +
                filters[policy.empty() ? random.Below(4) : 1 + random.Below(3)]);
  };
  const auto letter = [&] { return std::string(1, "aaabcd"[random.Below(6)]); };
  PutStream("CREATE");
  for (int i = 0; i < 1500; ++i) world().Publish("s." + letter(), "x");
  put_consumer();
  size_t delivered = 0;
  for (int step = 0; step < 150; ++step) {
    const uint32_t what = random.Below(20);
    const std::string some = std::to_string(1 + random.Below(1500));
    if (what < 2 || delivered == 0) {
      for (int i = 0; i < 30; ++i) world().Publish("s." + letter(), "x");
      const uint32_t batch = 1 + random.Below(step < 20 ? 600 : 20);
      delivered += Pull(R"({"no_wait":true,"batch":)" + std::to_string(batch) + "}").size();
    } else if (what < 12) {
      const std::vector<std::string> acks = {"+ACK", "+ACK", "-NAK", "+WPI", "+TERM"};
      Ack(1 + random.Next() % delivered, acks[random.Below(5)]);
    } else if (what < 15) {
      Api("STREAM.MSG.DELETE.S", "{\"seq\":" + some + "}");
    } else if (what == 15) {
      Api("STREAM.PURGE.S",
          R"({"filter":"s.)" + letter() + R"(","seq":)" + std::to_string(2 + 3 * step) + "}");
    } else if (what == 16) {
      put_consumer();
    } else if (what == 17) {
      const std::vector<uint64_t> before = PositionIn(ConsumerInfo());
      world().Pass(200 * kMillisecondNs);
      disk().Crash();
      Restart();
      ASSERT_EQ(PositionIn(ConsumerInfo()), before) << "step " << step;
    }
  }
}

TEST_F(OneStream, AConsumerStaysIfItsFilesDo) {
  PutStream("CREATE", R"(,"retention":"interest")");
  PutConsumer();
  Fill("aa");
  int calls = 0;
  disk().set_fault(
      [&](const std::string& path) { return path.find("consumer-") != path.npos && ++calls == 2; });
  EXPECT_THAT(Api("CONSUMER.DELETE.S.c"), testing::HasSubstr("10051"));
  EXPECT_EQ(Stored(), 2U);
  disk().Crash();
  Restart();
  EXPECT_EQ(Pull(), "12");
  EXPECT_THAT(Api("CONSUMER.DELETE.S.c"), testing::HasSubstr("success"));
  disk().Crash();
  Restart();
  EXPECT_THAT(ConsumerInfo(), testing::HasSubstr("10014"));
}

}  // namespace
}  // namespace martlet::jetstream
