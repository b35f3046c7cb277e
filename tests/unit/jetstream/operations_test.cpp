// Operations are all that another copy of a stream needs.
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "simulated_disk.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

std::vector<std::string> Dump(const store::MessageLog& log) {
  const store::LogState& state = log.state();
  std::vector<std::string> lines = {std::to_string(state.first_sequence) + " " +
                                    std::to_string(state.last_sequence) + " " +
                                    std::to_string(state.last_time_ns)};
  store::StoredMessage message;
  for (uint64_t at = log.Next({}, 1); log.Read(at, message); at = log.Next({}, at + 1)) {
    lines.push_back(std::to_string(at) + " " + std::to_string(message.time_ns) + " " +
                    std::string(message.subject) + " " + std::string(message.payload()));
  }
  return lines;
}

void Act(World& world, base::Random& random) {
  const std::string subject = "s." + std::to_string(random.Below(5));
  const std::string number = std::to_string(random.Below(60));
  const auto publish = [&](const std::string& headers) {
    world.Publish(subject, number, "r",
                  headers.empty() ? "" : "NATS/1.0\r\n" + headers + "\r\n\r\n");
  };
  switch (random.Below(14)) {
    case 0:
      return publish("Nats-TTL: 1");
    case 1:
      return publish("Nats-Rollup: sub");
    case 2:
      return publish("Nats-Msg-Id: " + number);
    case 3:
      publish("Nats-Batch-Id: b\r\nNats-Batch-Sequence: 1");
      return publish("Nats-Batch-Id: b\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1");
    case 4:
      return world.Publish("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":)" + number + "}");
    case 5:
      return world.Publish("$JS.API.STREAM.PURGE.S",
                           random.Below(4) == 0 ? "" : R"({"keep":1,"filter":")" + subject + "\"}");
    case 6:
      return world.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", "2", "in");
    case 7:
      for (const World::Sent& one : world.TakeSent("in")) world.Publish(one.reply, "+ACK");
      return;
    case 8:
      return world.Pass(random.Below(1500) * kMillisecondNs);
    case 9:
      return world.Publish("O", number);
    default:
      return publish("");
  }
}

TEST(Operations, ALogThatGetsOnlyThemIsEqual) {
  const std::vector<std::string> kinds = {
      R"("max_msgs":12,"max_msgs_per_subject":3)",
      R"("max_age":3000000000,"subject_delete_marker_ttl":1000000000)", R"("retention":"interest")",
      R"("retention":"workqueue","max_bytes":900)"};
  for (const uint64_t seed : TestSeeds(Rounds(200U))) {
    store::SimulatedDisk disk(seed);
    store::MessageLog copy;
    SourcePositions positions(std::nullopt);
    World world(&disk, {.options = {.shards = seed % 3 == 0 ? 4U : 1U}, .block_bytes = 2048});
    base::Random random(seed);
    world.Ask("$JS.API.STREAM.CREATE.S",
              R"({"name":"S","subjects":["s.*"],"sources":[{"name":"O"}],"allow_atomic":true,)"
              R"("allow_msg_ttl":true,"allow_rollup_hdrs":true,)" +
                  kinds[seed % kinds.size()] + "}");
    Stream* const stream = world.Find("S");
    ASSERT_NE(stream, nullptr) << world.sent.back().body;
    stream->set_observer([&](const Operation& operation) {
      for (uint32_t times = 1 + random.Below(2); times > 0; --times) {
        std::visit(OperationTarget(copy, positions), operation);
      }
    });
    world.Ask("$JS.API.STREAM.CREATE.O", R"({"name":"O"})");
    world.Ask("$JS.API.CONSUMER.CREATE.S.c",
              R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit",)"
              R"("filter_subjects":["s.1","s.2","O"]}})");
    for (int turn = 0; turn < 40; ++turn) {
      for (uint32_t i = 1 + random.Below(3); i > 0; --i) Act(world, random);
      world.Work();
      ASSERT_EQ(Dump(copy), Dump(stream->log())) << "seed " << seed << ", turn " << turn;
    }
    const std::string key = stream->config().sources.front().Key();
    ASSERT_EQ(positions.Of(key).position(), world.Find("O")->log().state().last_sequence);
    ASSERT_EQ(positions.Of(key).identity, stream->storage().positions().Of(key).identity);
    ASSERT_GT(copy.state().last_sequence, 10U);
  }
}

}  // namespace
}  // namespace martlet::jetstream
