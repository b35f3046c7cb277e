// Message ids outlast their messages and the server.
#include <algorithm>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "simulated_disk.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

struct StreamWithIds {
  explicit StreamWithIds(const std::string& config, uint64_t seed = 1) : disk(seed) {
    world.Ask("$JS.API.STREAM.CREATE.S", R"({"name":"S",)" + config + "}");
  }

  static std::string Header(const std::string& id) {
    return "NATS/1.0\r\nNats-Msg-Id: " + id + "\r\n\r\n";
  }
  std::string Put(int id) { return world.Ask("S", "x", Header(std::to_string(id))); }
  bool IsKnown(int id) {
    return Put(id) == R"({"stream":"S","seq":)" + std::to_string(id) + R"(,"duplicate": true})";
  }
  void AddWorker() {
    world.Ask("$JS.API.CONSUMER.CREATE.S.c",
              R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit"}})");
  }
  void Consume() {
    world.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", R"({"batch":100,"no_wait":true})", "in");
    world.Work();
    for (const World::Sent& one : world.TakeSent("in")) {
      if (!one.reply.empty()) world.Ask(one.reply, "+ACK");
    }
  }
  void Crash() {
    world.Kill();
    disk.Heal();
    disk.Crash();
    world.Start();
    world.Work();
  }
  std::vector<std::string> IdPaths() const {
    std::vector<std::string> paths = disk.Files();
    std::erase_if(paths, [](const std::string& path) { return path.find(".ids") == path.npos; });
    return paths;
  }
  const store::LogState& state() { return world.Find("S")->log().state(); }

  store::SimulatedDisk disk;
  World world{&disk, {.block_bytes = 2048, .journal_file_bytes = 256 << 10}};
};

TEST(IdFiles, IdsOutlastEachKindOfRemoval) {
  for (const std::string config :
       {R"("retention":"workqueue")", R"("retention":"interest")", R"("max_msgs":3)",
        R"("max_msgs_per_subject":1)", R"("max_msgs":-1)"}) {
    SCOPED_TRACE(config);
    StreamWithIds one(config);
    if (config.ends_with(R"(queue")")) one.AddWorker();
    for (int id = 1; id <= 200; ++id) {
      one.Put(id);
      if (id % 7 == 0) one.Consume();
      if (id % 90 == 0) one.world.Ask("$JS.API.STREAM.PURGE.S", "");
      if (id % 60 == 0) one.world.Stop();
      if (id % 20 == 0) one.Crash();
    }
    ASSERT_LE(one.state().messages, 20U);
    for (int id = 1; id <= 200; ++id) ASSERT_TRUE(one.IsKnown(id)) << id;
    one.world.Pass(122 * kSecondNs);
    EXPECT_EQ(one.IdPaths().size(), 0U);
    one.Crash();
    EXPECT_EQ(one.Put(1), R"({"stream":"S","seq":201})");
  }
}

TEST(IdFiles, AStreamWithoutSyncsKeepsThemThroughAKill) {
  StreamWithIds one(R"("max_msgs":1,"persist_mode":"async")");
  for (int id = 1; id <= 100; ++id) one.Put(id);
  one.world.Start();
  for (int id = 1; id <= 100; ++id) ASSERT_TRUE(one.IsKnown(id)) << id;
}

// A lost id would run a job twice, and an id without its message would lose the job.
TEST(IdFiles, EachRetryAfterAFailureIsStoredExactlyOnce) {
  for (int calls = 0; calls < 240; ++calls) {
    SCOPED_TRACE(calls);
    StreamWithIds one(R"("max_msgs":2)", static_cast<uint64_t>(calls));
    calls % 2 == 0 ? one.disk.FailAfter(calls / 2) : one.disk.FailOnceAfter(calls / 2);
    int last = 1;
    while (one.Put(last).find("error") == std::string::npos && last < 40) ++last;
    if (calls % 4 == 1) one.world.Pass(2 * kSecondNs);
    one.Crash();
    for (int id = 1; id < last; ++id) ASSERT_TRUE(one.IsKnown(id)) << id;
    one.Put(last);
    store::StoredMessage message;
    ASSERT_TRUE(one.world.Find("S")->Read(one.state().last_sequence, message));
    ASSERT_EQ(message.headers, StreamWithIds::Header(std::to_string(last)));
  }
}

TEST(IdFiles, AnIdBehindTheLastMessageNeverComesBack) {
  StreamWithIds one(R"("retention":"interest","persist_mode":"async")");
  one.Put(1);
  one.world.Pass(kSecondNs);
  const std::string block = one.world.Find("S")->storage().files()->Blocks()->PathOf(1);
  std::string text;
  ASSERT_TRUE(one.disk.ReadIfPresent(block, SIZE_MAX, text));
  one.Put(2);
  one.world.Kill();
  one.disk.Truncate(block, text.size());
  one.world.Start();
  EXPECT_EQ(one.world.Ask("S", "without an id"), R"({"stream":"S","seq":2})");
  one.world.Start();
  EXPECT_TRUE(one.IsKnown(1));
  EXPECT_EQ(one.Put(2), R"({"stream":"S","seq":3})");
}

TEST(IdFiles, TheIdOfATornMessageIsForgotten) {
  StreamWithIds one(R"("retention":"interest","persist_mode":"async")");
  one.Put(1);
  one.world.Pass(kSecondNs);
  const std::string block = one.world.Find("S")->storage().files()->Blocks()->PathOf(1);
  std::string text;
  ASSERT_TRUE(one.disk.ReadIfPresent(block, SIZE_MAX, text));
  one.Put(2);
  one.world.Kill();
  one.disk.Truncate(block, text.size() + 30);
  one.world.Start();
  ASSERT_GE(one.state().last_sequence, 2U);
  one.world.Start();
  EXPECT_TRUE(one.IsKnown(1));
  EXPECT_THAT(one.Put(2), testing::Not(testing::HasSubstr("duplicate")));
}

TEST(IdFiles, DamageCostsOnlyTheIdsOfRemovedMessages) {
  StreamWithIds one(R"("max_msgs":5)");
  for (int id = 1; id <= 6; ++id) one.Put(id);
  one.world.Stop();
  one.disk.Truncate(one.IdPaths().at(0), 20);
  one.world.Start();
  EXPECT_THAT(one.world.log, testing::Contains(testing::HasSubstr("Some message ids in")));
  for (int id = 2; id <= 6; ++id) EXPECT_TRUE(one.IsKnown(id)) << id;
}

TEST(IdFiles, IdsOfMessagesThatStayTakeNoFile) {
  StreamWithIds one(R"("max_age":10000000000)");
  for (int id = 1; id <= 100; ++id) {
    one.Put(id);
    one.world.Pass(kSecondNs / 2);
    ASSERT_EQ(one.IdPaths().size(), 0U);
  }
}

TEST(IdFiles, APublishTakesOneSyncHoweverManyIdsThereAre) {
  StreamWithIds one(R"("max_msgs":1)");
  for (int id = 1; id <= 2000; ++id) one.Put(id);
  int64_t fewest_syncs = INT64_MAX;
  uint64_t fewest_bytes = UINT64_MAX;
  for (int id = 2001; id <= 2005; ++id) {  // one of them may begin a block
    const int64_t syncs = one.disk.syncs();
    const uint64_t written = one.disk.written();
    one.Put(id);
    fewest_syncs = std::min(fewest_syncs, one.disk.syncs() - syncs);
    fewest_bytes = std::min(fewest_bytes, one.disk.written() - written);
  }
  EXPECT_EQ(fewest_syncs, 1);
  EXPECT_LT(fewest_bytes, 2 * store::kPageBytes);
}

TEST(IdFiles, APurgeMayFillSeveralFilesButDoesNotFailForAFullDisk) {
  for (const bool is_full : {false, true}) {
    StreamWithIds one(R"("max_msgs":-1)");
    const auto put = [&](int id) {
      return one.world.Ask("S", "", one.Header(std::to_string(id) + std::string(50'000, 'x')));
    };
    for (int id = 1; id <= 200; ++id) put(id);
    if (is_full) one.disk.set_capacity(one.disk.bytes() + (1 << 20));
    EXPECT_THAT(one.world.Ask("$JS.API.STREAM.PURGE.S", ""), testing::HasSubstr("success"));
    EXPECT_EQ(one.IdPaths().size(), is_full ? 0U : 3U);
    one.Crash();
    for (int id = 1; id <= 200 && !is_full; ++id)
      ASSERT_THAT(put(id), testing::HasSubstr("duplicate")) << id;
  }
}

}  // namespace
}  // namespace martlet::jetstream
