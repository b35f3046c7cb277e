// An I/O error is never taken for absence or damage, at a start or later.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

bool Includes(const std::string& text, const std::string& part) {
  return text.find(part) != text.npos;
}

// Streams of several blocks, so that messages are read from the disk.
struct FilledStore {
  FilledStore() {
    Create("I", R"("retention":"interest")");
    Create("L", R"("allow_direct":true,"allow_msg_ttl":true)");
    Create("Q", R"("retention":"workqueue")");
    Create("N", R"("allow_msg_counter":true)");
    Create("M", R"("mirror":{"name":"L"})");
    // It keeps no copy of the first source, so only its checkpoint has that position.
    Create("S", R"("max_msgs":1,"sources":[{"name":"I"},{"name":"L"}])");
    for (const std::string name : {"a", "b"}) {
      Api("CONSUMER.CREATE.I." + name,
          R"({"stream_name":"I","config":{"ack_policy":"explicit","durable_name":")" + name +
              "\"}}");
    }
    for (const char* const subject : {"I", "Q", "L"}) {
      for (int i = 0; i < 4; ++i)
        world.Ask(subject, std::string(600, 'x'), Header("Nats-Msg-Id: " + std::to_string(i)));
    }
    world.Ask("N", "", Header("Nats-Incr: +5"));
    world.Publish("$JS.API.CONSUMER.MSG.NEXT.I.a", "2", "pull");
    world.Work();
    for (const World::Sent& message : world.TakeSent("pull")) world.Ask(message.reply, "+ACK");
    Api("STREAM.MSG.DELETE.L", R"({"seq":2})");
  }

  static std::string Header(const std::string& line) { return "NATS/1.0\r\n" + line + "\r\n\r\n"; }
  std::string Api(const std::string& operation, const std::string& body = {}) {
    return world.Ask("$JS.API." + operation, body);
  }
  std::string Create(const std::string& name, const std::string& config) {
    return Api("STREAM.CREATE." + name, R"({"name":")" + name + "\"," + config + "}");
  }
  Stream* Find(const std::string& name) { return world.Find(name); }
  std::string PathOf(const std::string& name) { return Find(name)->storage().files()->Path(); }
  void Refuse(const std::string& part) {
    disk.set_fault([part](const std::string& path) { return Includes(path, part); });
  }
  void Restart() {
    world.Stop();
    world.Start();
    world.Work();
  }
  void StartWithout(const std::string& part) {
    world.Stop();
    Refuse(part);
    world.Start();
    world.Work();
  }
  void Heal() {
    disk.Heal();
    world.Pass(31 * kSecondNs);
  }
  // Messages, sequences, what each consumer still needs, and what is remembered of duplicates.
  std::string Contents() {
    std::string text = world.Ask("L", "", Header("Nats-Msg-Id: 0"));
    for (const auto& [name, stream] : world.engine().FindAccount("$G")->streams()) {
      for (uint64_t at = 1; at <= stream->log().state().last_sequence; ++at) {
        store::StoredMessage message;
        text.append("\n").append(name).append(stream->Read(at, message) ? message.headers : "-");
        text += std::to_string(message.body.size());
        for (const auto& [consumer_name, consumer] : stream->consumers()) {
          text.append(consumer_name).append(consumer->Needs(at, name) ? "?" : "!");
        }
      }
    }
    return text;
  }

  store::SimulatedDisk disk{1};
  World world{&disk, {.block_bytes = 2048, .journal_file_bytes = 256 << 10}};
};

void FailEveryCallOfAStart(bool killed, bool all_later_calls) {
  FilledStore saved;
  saved.world.Pass(kSecondNs);
  const std::string expected = saved.Contents();
  if (!killed) saved.world.Stop();
  FilledStore store;
  int offline_starts = 0;
  for (int failing = 1, calls = 1; calls >= failing - 1; ++failing) {
    SCOPED_TRACE(failing);
    store.disk.CopyFiles(saved.disk);
    if (killed) store.disk.Crash([] { return false; });
    store.world.now_ns = saved.world.now_ns;
    store.world.log.clear();
    store.world.sent.clear();
    calls = 0;
    bool replayed = false;
    store.disk.set_fault([&](const std::string& path) {
      if (replayed && path.starts_with("journal")) return false;  // World::Start() looks again
      return ++calls == failing || (all_later_calls && calls > failing);
    });
    replayed = store::Journal::Recover(store.disk).has_value();
    if (replayed) {
      store.world.Start();
      store.world.Work();
      if (store.world.directory().Count().streams < 6) {
        ++offline_starts;
        ASSERT_GT(store.world.directory().Count().offline, 0U);
        ASSERT_TRUE(
            std::any_of(store.world.log.begin(), store.world.log.end(), [](const auto& line) {
              return Includes(line, "could not be recovered: simulated fault");
            }));
      }
      store.Heal();
      ASSERT_EQ(store.Contents(), expected) << "without a restart";
    }
    store.disk.Heal();
    store.world.Start();
    store.world.Work();
    ASSERT_EQ(store.Contents(), expected);
  }
  EXPECT_GT(offline_starts, 100);
}

TEST(IoErrors, OneCallOfAStartFails) { FailEveryCallOfAStart(false, false); }
TEST(IoErrors, OneCallOfAStartAfterACrashFails) { FailEveryCallOfAStart(true, false); }
TEST(IoErrors, AllCallsFromOneOnFail) { FailEveryCallOfAStart(true, true); }

TEST(IoErrors, AnOfflineStreamKeepsItsNameAndSubjects) {
  FilledStore store;
  store.StartWithout(store.PathOf("L") + "/0");
  for (const char* const operation :
       {"STREAM.INFO.L", "STREAM.CREATE.L", "STREAM.UPDATE.L", "STREAM.RESTORE.L", "STREAM.PURGE.L",
        "CONSUMER.CREATE.L.c", "STREAM.INFO.M"}) {
    EXPECT_PRED2(Includes, store.Api(operation), "stream is offline: simulated fault");
  }
  EXPECT_PRED2(Includes, store.Api("STREAM.NAMES"), R"(["I","L","M",)");
  EXPECT_PRED2(Includes, store.Api("STREAM.LIST"),
               R"("missing":["L"],"offline":{"L":"simulated fault"})");
  EXPECT_PRED2(Includes, store.Create("X", R"("subjects":["L"])"), "subjects overlap");
  EXPECT_PRED2(Includes, store.Create("X", R"("subjects":["X"])"), "did_create");
  store.Heal();
  store.world.Ask("L", "next");
  EXPECT_EQ(store.Find("M")->log().state().messages, 5U);
  EXPECT_EQ(store.Find("S")->log().state().last_sequence, 9U);
}

TEST(IoErrors, AnUnreadableConfigurationTakesOnlyItsOwnNameAndSubjects) {
  for (const unsigned shards : {1U, 4U}) {
    FilledStore store;
    store.Api("STREAM.UPDATE.Q", R"({"name":"Q","retention":"workqueue","subjects":["new"]})");
    store.world.set_shards(shards);
    store.StartWithout(store.PathOf("Q"));
    EXPECT_PRED2(Includes, store.Create("Q", R"("max_msgs":1)"), "offline: simulated fault");
    EXPECT_PRED2(Includes, store.Api("STREAM.DELETE.Q"), "error");
    EXPECT_PRED2(Includes, store.Create("X", R"("subjects":["new"])"), "subjects overlap");
    EXPECT_PRED2(Includes, store.Create("X", R"("subjects":["X"])"), "did_create");
    store.Heal();
    EXPECT_EQ(store.Find("Q")->log().state().messages, 4U);
  }
}

TEST(IoErrors, AFileThatRefusesTheJournalTakesOnlyItsStreamOffline) {
  FilledStore store;
  const std::string blocks = store.PathOf("Q") + "/0";
  const auto crash = [&] {
    store.world.Kill();
    store.disk.Crash([] { return false; });
    store.world.Start();
    store.world.Work();
  };
  const auto put = [&](const char* subject) { return store.world.Ask(subject, "x"); };
  put("Q");
  store.Refuse(blocks);
  for (int sequence = 5; sequence < 8; ++sequence) {
    crash();
    EXPECT_EQ(store.world.directory().Count().offline, 1U);
    EXPECT_PRED2(Includes, store.Api("STREAM.INFO.Q"), "the journal keeps its newest changes");
    EXPECT_PRED2(Includes, put("I"), "\"seq\":" + std::to_string(sequence));
  }
  // The journal still has that message, and an older position of the consumer.
  EXPECT_PRED2(Includes, store.Api("STREAM.MSG.DELETE.I", R"({"seq":4})"), "simulated fault");
  store.world.Publish("$JS.API.CONSUMER.MSG.NEXT.I.a", "2", "pull");
  store.world.Pass(2 * kSecondNs);
  for (const World::Sent& one : store.world.TakeSent("pull")) store.world.Ask(one.reply, "+ACK");
  store.Heal();
  EXPECT_EQ(store.Find("Q")->log().state().messages, 5U);
  const std::string before = store.Contents();
  crash();
  EXPECT_EQ(store.Contents(), before);
}

TEST(IoErrors, AFullDiskAfterACrashTakesOnlyTheStreamsOfTheJournalOffline) {
  FilledStore store;
  store.Restart();
  // Larger ones would not go through the journal.
  store.world.Ask("Q", "x");
  store.world.Ask("Q", "x");
  store.world.Kill();
  store.disk.Crash([] { return false; });
  store.disk.set_capacity(store.disk.bytes() / 2);  // what the start frees makes no room
  store.world.Start();
  store.world.Work();
  EXPECT_PRED2(Includes, store.Api("STREAM.INFO.Q"), "stream is offline");
  EXPECT_EQ(store.world.directory().Count().offline, 1U);
  store.disk.set_capacity(uint64_t{1} << 40);
  store.Heal();
  EXPECT_EQ(store.Find("Q")->log().state().messages, 6U);
}

TEST(IoErrors, AStreamOfUnknownNameCannotBeReplacedOrDeleted) {
  FilledStore store;
  const std::string before = store.Contents();
  store.Find("L")->storage().files()->name_file().Remove();
  store.StartWithout(store.PathOf("L") + "/stream");
  EXPECT_PRED2(Includes, store.Create("L", R"("max_msgs":1)"), "may have this name");
  EXPECT_PRED2(Includes, store.Api("STREAM.DELETE.X"), "may have this name");
  EXPECT_PRED2(Includes, store.Create("Q", R"("retention":"workqueue")"), "did_create");
  store.Heal();
  EXPECT_EQ(store.Contents(), before);
}

TEST(IoErrors, AnOfflineStreamCanBeDeleted) {
  FilledStore store;
  store.StartWithout("consumer-");
  EXPECT_PRED2(Includes, store.Api("STREAM.DELETE.I"), "success");
  store.Heal();
  store.Restart();
  EXPECT_PRED2(Includes, store.Api("STREAM.INFO.I"), "stream not found");
}

TEST(IoErrors, AFailedDeletionLeavesTheStreamWhole) {
  FilledStore store;
  const std::string before = store.Contents();
  store.Refuse("deleted");
  EXPECT_PRED2(Includes, store.Api("STREAM.DELETE.I"), "simulated fault");
  store.Heal();
  store.Restart();
  EXPECT_EQ(store.Contents(), before);
}

TEST(IoErrors, ADamagedConsumerKeepsAnInterestStreamOfflineButACrashLeftoverDoesNot) {
  FilledStore store;
  const std::string before = store.Contents();
  const std::string path = store.PathOf("I") + "/consumer-x.a";
  ASSERT_NE(store.disk.Open(path, store::Disk::Mode::kNew), nullptr);
  store.Restart();
  EXPECT_EQ(store.Contents(), before);
  EXPECT_TRUE(store.disk.IsMissing(path));
  ASSERT_TRUE(store.disk.Open(path, store::Disk::Mode::kNew)->Write(0, std::string(600, '\0')));
  store.Restart();
  EXPECT_EQ(store.Contents(), before);
  ASSERT_TRUE(store.disk.Open(path, store::Disk::Mode::kNew)->Write(0, "not a checkpoint"));
  store.Restart();
  EXPECT_PRED2(Includes, store.Api("STREAM.INFO.I"), "consumer-x.* is damaged");
  store.disk.Remove(path);
  store.Heal();
  EXPECT_EQ(store.Contents(), before);
}

TEST(IoErrors, RequestsReportAFailedRead) {
  FilledStore store;
  const std::string before = store.Contents();
  store.Restart();
  store.Refuse(".log");
  const std::string time = R"("2020-01-01T00:00:00Z")";
  for (const std::string& request : std::vector<std::string>{
           R"({"seq":1})", R"({"last_by_subj":"L"})", R"({"start_time":)" + time + "}"}) {
    EXPECT_PRED2(Includes, store.Api("STREAM.MSG.GET.L", request), "simulated fault");
    EXPECT_PRED2(Includes, store.Api("DIRECT.GET.L", request), "NATS/1.0 500");
  }
  for (const char* const request : {R"({"seq":1,"batch":2})", R"({"multi_last":["L"]})"}) {
    EXPECT_PRED2(Includes, store.Api("DIRECT.GET.L", request), "NATS/1.0 500");
  }
  EXPECT_PRED2(
      Includes,
      store.Api(
          "CONSUMER.CREATE.L",
          R"({"stream_name":"L","config":{"deliver_policy":"by_start_time","opt_start_time":)" +
              time + "}}"),
      "simulated fault");
  EXPECT_PRED2(Includes, store.world.Ask("N", "", FilledStore::Header("Nats-Incr: +1")), "error");
  store.Heal();
  EXPECT_EQ(store.Contents(), before);
}

TEST(IoErrors, ReadersWaitAtAFailedRead) {
  FilledStore store;
  store.Restart();
  store.Refuse(store.PathOf("Q") + "/0");
  store.Create("COPY", R"("sources":[{"name":"Q"}])");
  store.world.Pass(3 * kSecondNs);
  EXPECT_EQ(store.Find("Q")->log().state().messages, 4U);
  store.Heal();
  EXPECT_EQ(store.Find("COPY")->log().state().messages, 4U);

  store.Refuse(".log");
  store.world.Publish("$JS.API.CONSUMER.MSG.NEXT.I.b", "4", "pull");
  store.world.Work();
  EXPECT_TRUE(store.world.TakeSent("pull").empty());
  store.Heal();
  EXPECT_EQ(store.world.TakeSent("pull").size(), 4U);
}

}  // namespace
}  // namespace martlet::jetstream
