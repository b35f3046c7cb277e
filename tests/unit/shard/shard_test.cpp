// A shard's life: it sleeps while there is nothing to do, is woken when there is, and ends in
// order.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "fake_server.h"
#include "shard/connection.h"
#include "shard/policy/idle_detector.h"

namespace martlet::shard {
namespace {

using delivery::RecordKind;
using io::FakePeer;

TEST(ShardSleep, IsForGoodWhereNothingIsDue) {
  Shards server(2);
  EXPECT_EQ(server.kernel.SleepsFor(0), UINT64_MAX);
  EXPECT_EQ(server.kernel.SleepsFor(1), UINT64_MAX);
  const unsigned turns = server.kernel.turns(0);
  server.kernel.Advance(3'600'000);
  EXPECT_EQ(server.kernel.turns(0), turns);
}

TEST(ShardSleep, AnIdleClientWakesItForItsPingsAlone) {
  Shards server(1);
  FakePeer& client = server.Connect();
  server.kernel.Advance(3000);
  EXPECT_EQ(client.Take(), "PING\r\n");
  client.Send("PONG\r\n");
  server.kernel.Settle();
  const unsigned turns = server.kernel.turns(0);
  server.kernel.Advance(115'000);
  EXPECT_LE(server.kernel.turns(0) - turns, 2u);  // the wheel may look at a far timer early
}

TEST(ShardSleep, EndsWithAMessageFromAnotherShard) {
  Shards server(2);
  std::vector<FakePeer*> clients;
  for (int i = 0; i < 4; ++i) clients.push_back(&server.Connect("SUB a 1\r\n"));
  ASSERT_EQ(server.stats(0).connections.Get(), 2u);
  ASSERT_EQ(server.stats(1).connections.Get(), 2u);
  clients[0]->Send(Pub("a", "hello"));
  server.kernel.Settle();
  for (FakePeer* client : clients) EXPECT_EQ(client->Take(), MsgOf("a", "hello"));
}

// What a busy machine does all the time: one thread stands still, whatever it had begun.
TEST(ShardSleep, AShardThatStandsStillHoldsUpNobodyElseAndMissesNothing) {
  Shards server(2);
  std::vector<FakePeer*> clients;
  for (int i = 0; i < 2; ++i) clients.push_back(&server.Connect("SUB a 1\r\n"));
  const unsigned held = server.loop(0).receives(*clients[0]) ? 0 : 1;
  server.kernel.Hold(held, true);
  std::string expected;
  for (int i = 0; i < 20; ++i) {
    clients[1]->Send(Pub("a", std::to_string(i)));
    expected += MsgOf("a", std::to_string(i));
    server.kernel.Advance(100);
  }
  EXPECT_EQ(clients[1]->Take(), expected);
  EXPECT_EQ(clients[0]->Take(), "");
  server.kernel.Hold(held, false);
  server.kernel.Settle();
  EXPECT_EQ(clients[0]->Take(), expected);
}

TEST(ShardQuiet, LooksTwiceGivesBackAndSleepsForGood) {
  Shards server(1);
  FakePeer& client = server.Accept();
  for (int i = 0; i < 10; ++i) client.Send(Pub("a", Numbers(100'000)));
  server.kernel.Settle();
  client.SendEnd();
  server.kernel.Settle();
  EXPECT_NE(server.kernel.SleepsFor(0), UINT64_MAX);
  server.kernel.Advance(3 * IdleDetector::kLookMs + 10);
  EXPECT_EQ(server.kernel.SleepsFor(0), UINT64_MAX);
}

// The end
// ------------------------------------------------------------------------------------------

TEST(ShardStop, TellsOneStepAfterTheOther) {
  Shards server(1);
  server.Connect();
  server.Told();
  server.Tell(0, NoticeRecord{RecordKind::kStop, 0});
  server.kernel.Settle();
  // The client is out of the books; its socket lingers.
  EXPECT_EQ(server.Told(), (std::vector{RecordKind::kClientsGone, RecordKind::kListenerClosed}));
  server.Tell(0, NoticeRecord{RecordKind::kStopRoutes, 0});
  server.kernel.Advance(49);
  EXPECT_FALSE(server.ended());
  server.kernel.Advance(1);
  EXPECT_TRUE(server.ended());
  EXPECT_EQ(server.Told(), std::vector{RecordKind::kStopped});
}

TEST(ShardStop, NeedsNoTimeWhereTheClientsLeave) {
  Shards server(1);
  FakePeer& client = server.Connect();
  server.Stop();
  server.kernel.Settle();
  EXPECT_TRUE(client.sees_end());
  EXPECT_FALSE(server.ended());
  client.SendEnd();
  server.kernel.Settle();
  EXPECT_TRUE(server.ended());
}

TEST(ShardStop, SlowReadersGetWhatWasTheirsWithinASecond) {
  const std::string payload = Numbers(100'000);
  for (const bool reads : {true, false}) {
    Shards server(1);
    FakePeer& reader = server.Connect("SUB a 1\r\n");
    FakePeer& writer = server.Connect();
    reader.SetRoom(100'000);
    std::string expected;
    for (int i = 0; i < 20; ++i) {
      writer.Send(Pub("a", payload));
      expected += MsgOf("a", payload);
    }
    writer.Send("PING\r\n");
    server.kernel.Settle();
    EXPECT_EQ(writer.Take(), "PONG\r\n");
    server.Stop();
    server.kernel.Advance(799);
    EXPECT_FALSE(reader.sees_end());
    EXPECT_FALSE(server.ended());
    if (reads) {
      reader.SetRoom(SIZE_MAX);
      server.kernel.Settle();
      EXPECT_TRUE(reader.Take() == expected);
      reader.SendEnd();
      server.kernel.Settle();
    } else {
      server.kernel.Advance(1);
    }
    EXPECT_TRUE(reader.sees_close());
    EXPECT_TRUE(server.ended());
  }
}

TEST(ShardStop, WhoWasOnTheWayToItIsNotTakenIn) {
  Shards server(2);
  server.Connect();
  ASSERT_EQ(server.placement.connections(0), 1);
  server.Tell(1, NoticeRecord{RecordKind::kStop, 0});
  server.kernel.Settle();
  FakePeer& late = server.kernel.Connect(server.listen_fd);  // the other one still accepts
  server.kernel.Settle();
  EXPECT_TRUE(late.sees_close());
  EXPECT_EQ(late.Take(), "");
  EXPECT_EQ(server.placement.connections(), 1);
}

// Lame duck mode: what one shard is told to close.
TEST(ShardLameDuck, ClosesAnotherClientForEachRequestAlsoWhereTheyComeTogether) {
  Shards server(1);
  for (int i = 0; i < 5; ++i) server.Connect();
  for (int i = 0; i < 3; ++i) server.Tell(0, NoticeRecord{RecordKind::kCloseOne, 0});
  server.kernel.Settle();
  EXPECT_EQ(server.stats().connections.Get(), 2u);
}

// New settings
// --------------------------------------------------------------------------------------

TEST(ShardSettings, AreTakenAtOnceAndTheOldOnesLetGoOfWhenTheTurnEnds) {
  Shards server(2);
  FakePeer& client = server.Connect();
  client.Take();
  Options options;
  options.max_payload_bytes = 10;
  const session::ServerSettings next(options, server.settings.info);
  server.Told();
  server.kernel.Hold(1, true);
  server.TellAll(SettingsRecord{.settings = &next, .tell_clients = false});
  server.kernel.Settle();
  EXPECT_EQ(server.Told(), std::vector{RecordKind::kSettingsTaken});
  server.kernel.Hold(1, false);
  server.kernel.Settle();
  EXPECT_EQ(server.Told(), std::vector{RecordKind::kSettingsTaken});
  client.Send("PUB a 11\r\n");
  server.kernel.Settle();
  EXPECT_EQ(client.Take(), "-ERR 'Maximum Payload Violation'\r\n");
  server.TellAll(SettingsRecord{.settings = &server.settings, .tell_clients = false});
  server.kernel.Settle();
}

TEST(ShardInAnUpgrade, FreezesWithoutAConnectionThatTheKernelDoesNotRelease) {
  Shards server(1);
  io::FakePeer& stuck = server.Connect();
  const io::FakePeer& other = server.Connect();
  stuck.IgnoreCancels();
  server.Told();
  server.TellAll(HandoverRecord{.step = HandoverStep::kFreeze});
  server.kernel.Advance(ShardHandover::kKernelMs - 10);
  EXPECT_TRUE(server.Told().empty());
  server.kernel.Advance(20);
  EXPECT_EQ(std::ranges::count(server.Told(), delivery::RecordKind::kHandover), 1);
  EXPECT_TRUE(stuck.sees_close());
  EXPECT_FALSE(other.sees_end());
  // In the place of the exec, since a frozen connection does not end by itself.
  stuck.SendEnd();
  auto& clients = server.shards[0]->context().clients;
  ASSERT_EQ(clients.size(), 1U);
  static_cast<Connection&>(clients.begin()->second->transport()).Abort();
}

}  // namespace
}  // namespace martlet::shard
