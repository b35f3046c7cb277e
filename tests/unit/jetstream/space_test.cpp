// Space and memory return without further writes, and removed messages do not.
#include <algorithm>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

// The parameter is a member of the stream's configuration.
class Space : public testing::TestWithParam<const char*> {
 protected:
  static constexpr size_t kBlockBytes = size_t{64} << 10;

  void Create(const std::string& name) {
    ASSERT_THAT(
        world_.Ask("$JS.API.STREAM.CREATE." + name, R"({"name":")" + name + R"(","subjects":[")" +
                                                        name + R"(.*"])" + GetParam() + "}"),
        testing::HasSubstr("did_create"));
  }
  // One message in `kept_every` is on S.kept, the others are on S.gone.
  void Fill(int messages, int kept_every) {
    for (int i = 0; i < messages; ++i) {
      world_.Publish(i % kept_every == 0 ? "S.kept" : "S.gone", std::string(1000, 'x'));
    }
    world_.Work();
  }
  void Purge(const std::string& request) {
    ASSERT_THAT(world_.Ask("$JS.API.STREAM.PURGE.S", request), testing::HasSubstr("success"));
  }
  void Idle() {
    for (int i = 0; i < 800; ++i) world_.Pass(10 * kMillisecondNs);
  }
  const store::MessageLog& log(const std::string& name = "S") { return world_.Find(name)->log(); }
  void ExpectTidy(uint64_t messages) {
    uint64_t bytes = 0;
    for (const std::string& file : disk_.Files()) {
      std::string text;
      if (file.ends_with(".log") && disk_.ReadIfPresent(file, SIZE_MAX, text)) bytes += text.size();
    }
    EXPECT_LE(bytes, 2 * log().state().bytes + store::kPageBytes);
    disk_.Crash();
    world_.Start();
    EXPECT_EQ(log().state().messages, messages);
    store::StoredMessage message;
    for (uint64_t at = log().Next({}, 1); at != 0; at = log().Next({}, at + 1)) {
      EXPECT_TRUE(log().Read(at, message)) << at;
    }
  }

  store::SimulatedDisk& disk() { return disk_; }
  World& world() { return world_; }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.block_bytes = kBlockBytes, .cache_bytes = 4 * kBlockBytes}};
};

INSTANTIATE_TEST_SUITE_P(Modes, Space, testing::Values("", R"(,"persist_mode":"async")"));

TEST_P(Space, ReturnsFromSparseBlocks) {
  Create("S");
  Fill(1000, 50);
  Purge(R"({"filter":"S.gone"})");
  Idle();
  ExpectTidy(20);
  EXPECT_EQ(log().state().last_sequence, 1000U);
}

TEST_P(Space, ReturnsAfterARestart) {
  Create("S");
  Fill(1000, 50);
  Purge(R"({"filter":"S.gone"})");
  disk().Kill();
  world().Start();
  Idle();
  ExpectTidy(20);
}

TEST_P(Space, ReturnsFromTheOnlyBlock) {
  Create("S");
  Fill(50, 50);
  Purge("");
  Idle();
  ExpectTidy(0);
  EXPECT_EQ(log().state().last_sequence, 50U);
}

TEST_P(Space, AKillBringsNoRemovedMessageBack) {
  Create("S");
  for (const std::string request : {"", R"({"keep":2})", R"({"filter":"S.*"})"}) {
    Fill(200, 1);
    Purge(request);
    const uint64_t left = log().state().messages;
    disk().Kill();
    world().Start();
    EXPECT_EQ(log().state().messages, left) << request;
  }
}

TEST_P(Space, AFailedErasureIsCompletedAfterARestart) {
  const auto is_in_a_file = [&] {
    const std::vector<std::string> files = disk().Files();
    return std::any_of(files.begin(), files.end(), [&](const std::string& file) {
      std::string text;
      return disk().ReadIfPresent(file, SIZE_MAX, text) && text.find("secret") != std::string::npos;
    });
  };
  Create("S");
  world().Ask("S.a", "secret");
  Fill(3, 1);
  disk().set_fault([](const std::string& path) { return path.ends_with(".new"); });
  EXPECT_THAT(world().Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":1})"),
              testing::HasSubstr("10077"));
  disk().Crash();
  disk().Heal();
  world().Start();
  ASSERT_TRUE(is_in_a_file());
  Idle();
  EXPECT_FALSE(is_in_a_file());
  EXPECT_EQ(log().state().messages, 3U);
}

TEST_P(Space, TheRetryOfAFailedErasureCompletesIt) {
  const auto erase = [&] { return world().Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":2})"); };
  Create("S");
  Fill(3, 1);
  disk().set_fault([](const std::string& path) { return path.ends_with(".new"); });
  EXPECT_THAT(erase(), testing::HasSubstr("10077"));
  disk().Heal();
  EXPECT_THAT(erase(), testing::HasSubstr("not found"));
  EXPECT_TRUE(log().is_erased());
}

TEST_P(Space, AllStreamsShareOneCacheAndIdleOnesLeaveIt) {
  constexpr int kStreams = 40;
  const auto cached = [&] {
    size_t bytes = 0;
    for (int i = 0; i < kStreams; ++i) bytes += log("S" + std::to_string(i)).CachedBytes();
    return bytes;
  };
  for (int i = 0; i < kStreams; ++i) {
    Create("S" + std::to_string(i));
    world().Ask("S" + std::to_string(i) + ".a", std::string(15'000, 'x'));
  }
  EXPECT_GT(cached(), 3 * kBlockBytes);
  EXPECT_LT(cached(), 5 * kBlockBytes);
  Idle();
  EXPECT_LT(cached(), kStreams * 64U);
  store::StoredMessage message;
  ASSERT_TRUE(log("S0").Read(1, message));
  EXPECT_EQ(message.body.size(), 15'000U);
}

TEST(Reservations, HugeOnesCountInFullAndDoNotOverflow) {
  std::mutex mutex;
  Totals totals;
  const OfflineStreams offline;
  StreamCatalog catalog("A", mutex, totals, offline, StreamCatalog::Scope::kCluster);
  const AccountLimits account = {.max_store_bytes = INT64_MAX};
  const JetStreamOptions server = {.max_store_bytes = INT64_MAX};
  StreamConfig config;
  config.name = "HUGE";
  config.replicas = 3;
  config.max_bytes = 4'000'000'000'000'000'000;
  const StreamCatalog::Limits limits = {account, server, false, catalog.elsewhere()};
  ASSERT_EQ(catalog.Claim(config, limits).number, 0);
  config.name = "SMALL";
  config.max_bytes = 1;
  EXPECT_EQ(catalog.Claim(config, limits).number, 10047);
  catalog.DropClaim("HUGE");
  EXPECT_EQ(catalog.Claim(config, limits).number, 0);
}

}  // namespace
}  // namespace martlet::jetstream
