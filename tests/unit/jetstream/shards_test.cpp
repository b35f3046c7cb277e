// Streams on several shards behave as those of one server.
#include <array>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "simulated_disk.h"
#include "store/store_format.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class StreamShards : public testing::Test {
 protected:
  static constexpr int kStreams = 12;

  static std::string NameOf(int number) { return "S" + std::to_string(100 + number); }
  World& world() { return world_; }
  store::SimulatedDisk& disk() { return disk_; }
  /// All at once. Returns how many were created.
  size_t CreateAll(const std::string& members = "") {
    for (int i = 0; i < kStreams; ++i) {
      world_.Publish("$JS.API.STREAM.CREATE." + NameOf(i),
                     R"({"name":")" + NameOf(i) + "\"" + members + "}", "created");
    }
    world_.Work();
    EXPECT_EQ(world_.TakeSent("created").size(), size_t{kStreams});
    return world_.directory().Count().streams;
  }
  std::string Format() {
    std::string text;
    EXPECT_TRUE(disk_.ReadIfPresent(store::kFormatFile, 16, text));
    return text;
  }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.options = {.shards = 4}}};
};

TEST_F(StreamShards, SimilarNamesAreSpreadEvenly) {
  std::array<int, 4> streams{};
  for (int i = 0; i < 1000; ++i) ++streams.at(world().directory().ShardOf("$G", NameOf(i)));
  for (const int count : streams) EXPECT_GT(count, 200);
}

TEST_F(StreamShards, OnlyOneGetsASubject) { EXPECT_EQ(CreateAll(R"(,"subjects":["x"])"), 1U); }

TEST_F(StreamShards, LimitsCountAllShards) {
  const AccountLimits few = {.max_streams = 5};
  world().SetAccounts({{subject::kGlobalAccount, "$G", &few}});
  EXPECT_EQ(CreateAll(), 5U);
  const AccountLimits small = {.max_store_bytes = 3000};
  world().SetAccounts({{subject::kGlobalAccount, "$G", &small}});
  EXPECT_EQ(CreateAll(R"(,"max_bytes":1000)"), 8U);
  for (int i = 0; i < 10 * kStreams; ++i) world().Ask(NameOf(i % kStreams), std::string(66, 'x'));
  EXPECT_EQ(world().directory().Count().usage.store, 3000);
}

TEST_F(StreamShards, StreamsThatWriteAtOnceHardlyPassALimit) {
  const AccountLimits small = {.max_store_bytes = 1'000'000};
  world().SetAccounts({{subject::kGlobalAccount, "$G", &small}});
  CreateAll();
  for (int i = 0; i < 900 * kStreams; ++i)
    world().Publish(NameOf(i % kStreams), std::string(1000, 'x'));
  world().Work();
  EXPECT_LE(world().directory().Count().usage.store,
            small.max_store_bytes + kStreams * Totals::kUncountedBytesMax);
}

TEST_F(StreamShards, AListHasAllStreamsInOrder) {
  CreateAll();
  for (int i = 0; i < kStreams; ++i) world().Ask(NameOf(i), "x");
  const std::string list = world().Ask("$JS.API.STREAM.LIST", "");
  size_t at = 0;
  for (int i = 0; i < kStreams; ++i) {
    at = list.find(R"("name":")" + NameOf(i), at);
    ASSERT_NE(at, std::string::npos) << list;
  }
  EXPECT_EQ(list.find("0001-01-01"), std::string::npos) << list;
}

TEST_F(StreamShards, TheMonitorSeesWhatWaitsOnOtherShards) {
  CreateAll();
  int number = 0;
  while (world().directory().ShardOf("$G", NameOf(number)) == 0) ++number;
  world().Hang([](const std::string&) { return true; });
  for (int round = 0; round < 10; ++round) {
    world().Publish("$JS.API.STREAM.PURGE." + NameOf(number), "", "purged");
    world().Publish(NameOf(number), std::string(1000, 'x'), "ack");
    world().Work();
  }
  EXPECT_GT(world().directory().QueuedBytesExcept(0), 1000U);
  world().Hang(nullptr);
  world().Work();
  EXPECT_EQ(world().directory().QueuedBytesExcept(0), 0U);
}

TEST_F(StreamShards, AnyNumberOfThemRecoversTheJournals) {
  CreateAll();
  uint64_t messages = 0;
  for (const unsigned next : {1U, 16U, 3U, 4U}) {
    for (int i = 0; i < kStreams; ++i) world().Ask(NameOf(i), "x");
    messages += kStreams;
    disk().Crash([] { return false; });
    EXPECT_EQ(Format(), "3\n");
    world().set_shards(next);
    world().Start();
    EXPECT_EQ(world().directory().Count().messages, messages);
  }
  world().Stop();
  for (const std::string& file : disk().Files()) EXPECT_FALSE(file.starts_with("journal")) << file;
}

TEST_F(StreamShards, UnreadableStreamsFindTheirShardsLater) {
  CreateAll();
  world().Stop();
  disk().set_fault([](const std::string& path) { return path.starts_with("streams/"); });
  world().Start();
  EXPECT_THAT(world().Ask("$JS.API.STREAM.INFO." + NameOf(0), ""), HasSubstr("10194"));
  disk().Heal();
  world().Pass(kSecondNs);
  EXPECT_EQ(world().directory().Count().offline, 0U);
  for (int i = 0; i < kStreams; ++i)
    EXPECT_THAT(world().Ask(NameOf(i), "x"), HasSubstr("\"seq\":1"));
}

}  // namespace
}  // namespace martlet::jetstream
