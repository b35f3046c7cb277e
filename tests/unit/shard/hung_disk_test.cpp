// Whole shards with JetStream, on a simulated disk that hangs on command.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "delayed_disk.h"
#include "fake_server.h"
#include "simulated_disk.h"

namespace martlet::shard {
namespace {

using delivery::RecordKind;

class ShardsOnAHungDisk : public testing::TestWithParam<unsigned> {
 protected:
  ShardsOnAHungDisk() {
    EXPECT_TRUE(Ask("$JS.API.STREAM.CREATE.F", R"({"name":"F"})", "did_create"));
    EXPECT_TRUE(Ask("$JS.API.STREAM.CREATE.M", R"({"name":"M","storage":"memory"})", "did_create"));
    Hang(true);
  }
  ~ShardsOnAHungDisk() override { Hang(false); }

  Shards& shards() { return shards_; }
  /// Whether the answer, if one comes, contains the text.
  bool Ask(const std::string& subject, const std::string& body, const std::string& text) {
    client_.Send("PUB " + subject + " inbox " + std::to_string(body.size()) + "\r\n" + body +
                 "\r\n");
    shards_.kernel.Settle();
    return client_.Take().find(text) != std::string::npos;
  }
  void Hang(bool hangs) {
    for (unsigned id = 1; id <= GetParam(); ++id) {
      if (shards_.kernel.HasEnded(id)) continue;
      disks_[id - 1]->Hang([hangs](const std::string&) { return hangs; });
    }
    for (unsigned id = 1; id <= GetParam(); ++id) shards_.kernel.Wake(id);
    shards_.kernel.Settle();
  }
  size_t Told(RecordKind kind) {
    const std::vector<RecordKind> told = shards_.Told();
    return static_cast<size_t>(std::count(told.begin(), told.end(), kind));
  }

 private:
  static Options WithStreams() {
    Options options;
    options.jetstream = {.enabled = true, .max_store_bytes = int64_t{1} << 30};
    return options;
  }
  std::unique_ptr<store::Disk> OpenDisk() {
    auto disk = std::make_unique<store::DelayedDisk>(disk_, 1, false);
    disks_.push_back(disk.get());
    return disk;
  }

  store::SimulatedDisk disk_{1};
  std::vector<store::DelayedDisk*> disks_;
  Shards shards_{1, WithStreams(), {GetParam(), [this](store::FileIo&) { return OpenDisk(); }}};
  io::FakePeer& client_ = shards_.Connect("SUB inbox 1\r\n");
};

INSTANTIATE_TEST_SUITE_P(StreamShards, ShardsOnAHungDisk, testing::Values(1U, 4U));

TEST_P(ShardsOnAHungDisk, OnlyThePublisherOfAFileStreamIsPaused) {
  constexpr int kMessages = 200;
  io::FakePeer& writer = shards().Connect();
  for (int i = 0; i < kMessages; ++i) writer.Send(Pub("F", std::string(100'000, 'x')));
  writer.Send("PING\r\n");
  shards().kernel.Advance(5000);
  EXPECT_EQ(writer.Take().find("PONG"), std::string::npos);
  EXPECT_LT(shards().stats().in_bytes.Get(), 8'000'000U);
  EXPECT_TRUE(Ask("inbox", "core", "core"));
  EXPECT_TRUE(Ask("M", "x", R"("seq":1)"));
  Hang(false);
  shards().kernel.Advance(100);
  EXPECT_NE(writer.Take().find("PONG"), std::string::npos);
  EXPECT_TRUE(Ask("F", "x", R"("seq":)" + std::to_string(kMessages + 1)));
}

TEST_P(ShardsOnAHungDisk, TheMonitorAndAReloadAreAnswered) {
  EXPECT_FALSE(Ask("F", "x", "seq"));
  monitor::Piece piece;
  piece.kind = monitor::Piece::Kind::kStreams;
  piece.stream_question = {.accounts = true, .streams = true};
  shards().Tell(1, SnapshotRecord{.piece = &piece});
  shards().kernel.Advance(1100);
  EXPECT_EQ(Told(RecordKind::kSnapshot), 1U);
  EXPECT_NE(piece.stream_answer.accounts.find(R"("name":"F")"), std::string::npos);
  shards().TellAll(SettingsRecord{.settings = &shards().settings});
  shards().kernel.Settle();
  EXPECT_EQ(Told(RecordKind::kSettingsTaken), 1 + GetParam());
}

TEST_P(ShardsOnAHungDisk, AShutdownClosesTheClientsAndWaitsOnlyForTheFiles) {
  EXPECT_FALSE(Ask("F", "x", "seq"));
  shards().TellAll(NoticeRecord{RecordKind::kStop, 0});
  shards().kernel.Advance(1100);
  EXPECT_EQ(Told(RecordKind::kClientsGone), 1 + GetParam());
  shards().TellAll(NoticeRecord{RecordKind::kStopRoutes, 0});
  shards().kernel.Advance(1000);
  EXPECT_FALSE(shards().ended());
  Hang(false);
  EXPECT_TRUE(shards().ended());
}

}  // namespace
}  // namespace martlet::shard
