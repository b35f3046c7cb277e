// The directory of a nats-server becomes ours.
#include "jetstream/backup/store_import.h"

#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "golden.h"
#include "rounds.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

const std::string kOrders = "jetstream/$G/streams/ORDERS";
const std::string kZip = "jetstream/$G/streams/ZIP";

class Import : public testing::Test {
 protected:
  Import() : from_(1), to_(2) { Unpack(ReadGolden("store-2.15.1.tar"), from_); }

  StoreImport::Result RunImport() {
    lines_.clear();
    const auto report = [&](base::LogLevel level, const std::string& line) {
      if (level != base::LogLevel::kInfo) lines_.push_back(line);
    };
    return StoreImport(from_, to_, report).Run();
  }
  std::string Read(const std::string& path) {
    std::string text;
    const auto file = from_.Open(path, store::Disk::Mode::kExisting);
    CHECK(file != nullptr && file->Read(0, SIZE_MAX, text));
    return text;
  }
  void Replace(const std::string& path, std::string_view text) {
    CHECK(from_.Open(path, store::Disk::Mode::kNew)->Write(0, text));
  }
  static uint64_t CountIn(World& world, std::string_view stream) {
    const Stream* const found = world.Find(stream);
    return found == nullptr ? 0 : found->log().state().messages;
  }

  store::SimulatedDisk from_;
  store::SimulatedDisk to_;
  std::vector<std::string> lines_;
};

TEST_F(Import, TakesAllOver) {
  const StoreImport::Result result = RunImport();
  EXPECT_EQ(lines_, std::vector<std::string>());
  EXPECT_EQ(result.streams, 2U);
  EXPECT_EQ(result.messages, 136U);
  EXPECT_EQ(result.consumers, 1U);
  World world(&to_);
  const std::string info = world.Ask("$JS.API.STREAM.INFO.ORDERS", R"({"deleted_details":true})");
  EXPECT_NE(info.find(R"("messages":36,"bytes":2391,"first_seq":1)"), info.npos) << info;
  EXPECT_NE(info.find(R"("last_seq":40,"last_ts":"2026-12-23T23:48:03.817810644Z")"), info.npos)
      << info;
  EXPECT_NE(info.find(R"("deleted":[5,6,7,40])"), info.npos) << info;
  EXPECT_NE(info.find(R"("created":"2026-12-23T23:48:03)"), info.npos) << info;
  const std::string message = world.Ask("$JS.API.STREAM.MSG.GET.ORDERS", R"({"seq":4})");
  EXPECT_NE(message.find(R"("hdrs":"TkFUUy8xLjANClgtSWQ6IDQNCg0K","data":"b3JkZXIgNA==")"),
            message.npos)
      << message;
  const std::string consumer = world.Ask("$JS.API.CONSUMER.INFO.ORDERS.pull", "");
  EXPECT_NE(consumer.find(R"("delivered":{"consumer_seq":6,"stream_seq":9})"), consumer.npos)
      << consumer;
  EXPECT_NE(consumer.find(R"("num_ack_pending":4)"), consumer.npos) << consumer;
  EXPECT_NE(consumer.find(R"("num_pending":30)"), consumer.npos) << consumer;
  EXPECT_EQ(CountIn(world, "ZIP"), 100U);
  // It goes on behind the last message, although that was removed.
  EXPECT_EQ(world.Ask("orders.new", "x"), R"({"stream":"ORDERS","seq":41})");
}

TEST_F(Import, DoesNotNeedTheStateFile) {
  from_.Remove(kOrders + "/msgs/index.db");
  EXPECT_EQ(RunImport().messages, 136U);
  EXPECT_TRUE(lines_.empty());
  World world(&to_);
  EXPECT_EQ(world.Ask("orders.new", "x"), R"({"stream":"ORDERS","seq":41})");
}

TEST_F(Import, LeavesStreamsAloneThatAreThere) {
  RunImport();
  EXPECT_EQ(RunImport().streams, 0U);
  EXPECT_EQ(lines_.size(), 2U);
  World world(&to_);
  EXPECT_EQ(CountIn(world, "ORDERS"), 36U);
}

// One bit anywhere costs one message at most, and is reported.
TEST_F(Import, PassesOverDamage) {
  const std::string path = kOrders + "/msgs/1.blk";
  const std::string whole = Read(path);
  for (size_t at = 0; at < whole.size(); at += size_t{7} * kStride) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    Replace(path, damaged);
    to_ = store::SimulatedDisk(2);
    const StoreImport::Result result = RunImport();
    EXPECT_GE(result.messages, 135U) << at;
    EXPECT_LE(result.messages, 136U) << at;
    if (result.messages == 136) continue;
    ASSERT_EQ(lines_.size(), 2U) << at;
    EXPECT_TRUE(lines_[1].ends_with("has 35 messages, but nats-server counted 36")) << lines_[1];
  }
}

TEST_F(Import, TakesWhatIsLeftOfATornFile) {
  const std::string path = kOrders + "/msgs/1.blk";
  const std::string whole = Read(path);
  uint64_t before = 0;
  for (size_t bytes = 0; bytes < whole.size(); bytes += size_t{31} * kStride) {
    Replace(path, std::string_view(whole).substr(0, bytes));
    to_ = store::SimulatedDisk(2);
    const uint64_t messages = RunImport().messages;
    EXPECT_GE(messages + 1, before);
    before = messages;
    // Sequences that were given away are not given again.
    World world(&to_);
    EXPECT_EQ(world.Ask("orders.new", "x"), R"({"stream":"ORDERS","seq":41})") << bytes;
  }
}

TEST_F(Import, PassesOverDamageInCompressedBlocks) {
  const std::string path = kZip + "/msgs/2.blk";
  std::string text = Read(path);
  text[text.size() / 2] = static_cast<char>(text[text.size() / 2] ^ 1);
  Replace(path, text);
  const StoreImport::Result result = RunImport();
  EXPECT_GE(lines_.size(), 1U);
  EXPECT_GE(result.messages, 100U);
  World world(&to_);
  EXPECT_EQ(world.Ask("zip.a", "x"), R"({"stream":"ZIP","seq":101})");
}

TEST_F(Import, LeavesOutWhatItCannotRead) {
  Replace(kZip + "/meta.key", "x");
  std::string meta = Read(kOrders + "/meta.inf");
  Replace(kOrders + "/meta.inf", meta.substr(9));
  EXPECT_EQ(RunImport().streams, 0U);
  ASSERT_EQ(lines_.size(), 2U);
  EXPECT_NE(lines_[0].find("damaged configuration"), std::string::npos) << lines_[0];
  EXPECT_NE(lines_[1].find("is encrypted"), std::string::npos) << lines_[1];
}

TEST_F(Import, NeverTakesAReadErrorForAMissingFile) {
  for (int failing = 0;; ++failing) {
    int calls = 0;
    from_.set_fault([&](const std::string&) { return calls++ == failing; });
    to_ = store::SimulatedDisk(2);
    const auto report = [](base::LogLevel level, const std::string& line) {
      EXPECT_EQ(level, base::LogLevel::kInfo) << line;
    };
    StoreImport importer(from_, to_, report);
    const StoreImport::Result result = importer.Run();
    from_.Heal();
    if (result.error.empty()) {
      EXPECT_EQ(result.messages, 136U) << failing;
      EXPECT_EQ(result.consumers, 1U) << failing;
    } else {
      EXPECT_EQ(result.error, "simulated fault");
      importer.Undo();
      EXPECT_TRUE(to_.Files().empty()) << failing;
    }
    if (calls <= failing) break;
  }
}

TEST_F(Import, SkipsHalfDeletedStreams) {
  from_.Rename(kZip, "jetstream/$G/streams/.ZIP");
  EXPECT_EQ(RunImport().streams, 1U);
  EXPECT_TRUE(lines_.empty());
}

TEST_F(Import, SkipsCopiesAndEscapesTheirNames) {
  from_.Rename(kZip, "jetstream/$G/streams/ZIP\x1b\n");
  EXPECT_EQ(RunImport().streams, 1U);
  ASSERT_EQ(lines_.size(), 1U);
  EXPECT_EQ(lines_[0], R"(stream '$G > ZIP\x1b\n': is a copy of stream 'ZIP' and was left out)");
}

TEST_F(Import, CompletesInterruptedPurgesAndUpdates) {
  from_.Rename(kOrders + "/msgs", kOrders + "/__new_msgs__");
  Replace(kOrders + "/msgs/1.blk", "outdated");
  from_.Rename(kOrders + "/meta.inf", kOrders + "/meta.inf.new");
  Replace(kOrders + "/meta.inf", "outdated");
  EXPECT_EQ(RunImport().messages, 136U);
  EXPECT_TRUE(lines_.empty());
}

TEST_F(Import, TakesTheMostAdvancedReplica) {
  from_.Rename(kZip, "elsewhere");
  store::SimulatedDisk behind(3);
  const auto write = [&](const std::string& path, std::string_view text) {
    CHECK(behind.Open(kOrders + path, store::Disk::Mode::kNew)->Write(0, text));
  };
  write("/msgs/1.blk", Read(kOrders + "/msgs/1.blk").substr(0, 1000));
  write("/obs/pull/meta.inf", Read(kOrders + "/obs/pull/meta.inf"));
  write(
      "/obs/own/meta.inf",
      R"({"durable_name":"own","num_replicas":2,"deliver_policy":"by_start_sequence","opt_start_seq":38})");
  const auto report = [](base::LogLevel, const std::string&) {};
  const std::string error = StoreImport({&behind, &from_}, to_, report).Run().error;
  EXPECT_NE(error.find("is not replicated"), error.npos) << error;
  Replace(kOrders + "/meta.inf", R"({"name":"ORDERS","subjects":["orders.>"],"num_replicas":3})");
  EXPECT_EQ(StoreImport({&behind, &from_}, to_, report).Run().messages, 36U);
  World world(&to_);
  std::string info = world.Ask("$JS.API.CONSUMER.INFO.ORDERS.pull", "");
  EXPECT_NE(info.find(R"("num_ack_pending":4)"), info.npos) << info;
  info = world.Ask("$JS.API.CONSUMER.INFO.ORDERS.own", "");
  EXPECT_NE(info.find(R"("num_pending":2,)"), info.npos) << info;
}

TEST_F(Import, KeepsReplicaCountsOnlyOnRequest) {
  Replace(kOrders + "/meta.inf", R"({"name":"ORDERS","subjects":["orders.>"],"num_replicas":3})");
  Replace(kOrders + "/obs/pull/meta.inf",
          R"({"durable_name":"pull","ack_policy":"explicit","num_replicas":3})");
  for (const auto replicas : {StoreImport::Replicas::kOne, StoreImport::Replicas::kKeep}) {
    const bool keeps = replicas == StoreImport::Replicas::kKeep;
    to_ = store::SimulatedDisk(2);
    std::string lines;
    const auto report = [&](base::LogLevel, const std::string& line) { lines += line + "\n"; };
    EXPECT_EQ(StoreImport({&from_}, to_, report, replicas).Run().messages, 136U);
    EXPECT_EQ(lines.find("has one now") == lines.npos, keeps) << lines;
    EXPECT_NE(lines.find("name their directories too"), lines.npos) << lines;
    World world(&to_);
    for (const char* const subject :
         {"$JS.API.STREAM.INFO.ORDERS", "$JS.API.CONSUMER.INFO.ORDERS.pull"}) {
      const std::string info = world.Ask(subject, "");
      EXPECT_NE(info.find(keeps ? R"("num_replicas":3)" : R"("num_replicas":1)"), info.npos)
          << info;
    }
    EXPECT_EQ(world.Ask("orders.new", "x"), R"({"stream":"ORDERS","seq":41})");
  }
}

TEST_F(Import, SaysWhenTheDiskIsFull) {
  for (int64_t calls = 0; calls < 40; calls += 3) {
    to_ = store::SimulatedDisk(2);
    to_.FailAfter(calls);
    const StoreImport::Result result = RunImport();
    EXPECT_EQ(result.error, result.streams == 2 ? "" : "simulated fault") << calls;
    to_.Heal();
    World world(&to_);
    // One may be whole although the last sync failed.
    EXPECT_GE(world.directory().Count().streams, result.streams) << calls;
    EXPECT_LE(world.directory().Count().streams, result.streams + 1) << calls;
  }
}

}  // namespace
}  // namespace martlet::jetstream
