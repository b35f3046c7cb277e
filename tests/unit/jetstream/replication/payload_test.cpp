// Large messages, which a replica writes once.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_world.h"
#include "scenario.h"
#include "store/store_format.h"

namespace martlet::jetstream {
namespace {

class Payloads : public Scenario {
 protected:
  static constexpr size_t kBodyBytes = size_t{64} << 10;

  Payloads() {
    for (Server& server : world_.servers) server.settings.block_bytes = size_t{4} << 20;
  }
  /// Returns when all are acknowledged.
  void Burst(int messages) {
    int acks = 0;
    for (int i = 0; i < messages; ++i) {
      world_.Request(IndexOf(Leader()), "s." + std::to_string(i % 5),
                     std::string(kBodyBytes, static_cast<char>('a' + i % 26)), {}, 5000,
                     [&](const auto& reply) { acks += reply && reply->Number("seq") > 0; });
    }
    ASSERT_TRUE(world_.Await([&] { return acks == messages; }, 6000)) << acks;
  }
  static std::vector<std::string> FilesOf(const Server& server) {
    std::vector<std::string> files = server.disk->Files();
    std::erase_if(files, [](const std::string& path) { return !path.ends_with(".dat"); });
    return files;
  }
};

TEST_F(Payloads, LeaderAndFollowersWriteThemOnce) {
  Create();
  Burst(64);
  world_.Pass(100);
  std::vector<uint64_t> before;
  for (const Server& server : world_.servers) before.push_back(server.disk->written());
  Burst(320);
  world_.Pass(15'000);
  for (const Server& server : world_.servers) {
    EXPECT_LT(server.disk->written() - before[IndexOf(server)], 320 * kBodyBytes * 115 / 100);
    EXPECT_TRUE(FilesOf(server).empty()) << "they go with the log";
  }
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Payloads, TheLogThatAStartReadsFollowsTheMemoryLimit) {
  constexpr uint64_t kLimitBytes = uint64_t{64} << 20;
  for (Server& server : world_.servers) server.memory.SetLimit(kLimitBytes);
  Create();
  const auto longest_log = [&] {
    uint64_t longest = 0;
    for (const Server& server : world_.servers) {
      uint64_t bytes = 0;
      std::string text;
      for (const std::string& path : server.disk->Files()) {
        if (path.starts_with("raft/") && server.disk->ReadIfPresent(path, SIZE_MAX, text))
          bytes += text.size();
      }
      longest = std::max(longest, bytes);
    }
    return longest;
  };
  // Under a steady load the log also has what arrives during a checkpoint.
  for (int burst = 0; burst < 64; ++burst) {
    Burst(16);
    ASSERT_LT(longest_log(), kLimitBytes / 3) << "after burst " << burst;
  }
  for (int burst = 0; burst < 10; ++burst) {
    Burst(16);
    world_.Pass(300);
    // A sixteenth, and the segment that is being filled.
    ASSERT_LT(longest_log(), kLimitBytes / 7) << "after burst " << burst;
  }
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Payloads, TheyOutlastAPowerCutOfAllServers) {
  Create();
  // With the limit, removals go to the same block as the messages.
  for (const std::string limit : {"-1", "2"}) {
    world_.Ask("$JS.API.STREAM.UPDATE.S",
               Config(R"("num_replicas":3,"max_msgs_per_subject":)" + limit));
    Burst(70);
    world_.Pass(100);
    const std::string content = ContentOf(*Leader().Find("S"));
    for (Server& server : world_.servers) {
      EXPECT_FALSE(FilesOf(server).empty());
      server.Kill(false);
    }
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    EXPECT_TRUE(ContentOf(*Leader().Find("S")) == content);
  }
  EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("lost its log")));
}

TEST_F(Payloads, ADamagedFileCostsOnlyItsReplica) {
  Create();
  ASSERT_TRUE(
      world_.Ask("$JS.API.STREAM.CREATE.T", R"({"name":"T","num_replicas":3})").Has("did_create"));
  Burst(40);
  Server& follower = Follower();
  world_.Pass(100);
  follower.Kill(true);
  follower.disk->Spoil(FilesOf(follower).front(), false);
  ASSERT_TRUE(world_.StartAll() && BecomeEqual());
  EXPECT_EQ(Messages(), 40);
  EXPECT_THAT(world_.log, testing::HasSubstr("'$G > S' has lost its log"));
  EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("'$G > T' has lost")));
}

TEST_F(Payloads, TheyRaiseTheFormatAndOutlastAStop) {
  Create();
  Burst(40);
  Server& follower = Follower();
  world_.Pass(100);
  EXPECT_EQ(store::ReadFormat(*follower.disk), store::Format::kRaftFiles);
  Stop(follower);
  EXPECT_TRUE(world_.StartAll() && BecomeEqual());
}

}  // namespace
}  // namespace martlet::jetstream
