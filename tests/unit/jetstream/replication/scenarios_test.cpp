// Single situations in a simulated cluster, which random faults reach seldom or cannot judge.
#include <algorithm>
#include <map>
#include <string>
#include <tuple>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_world.h"
#include "scenario.h"

namespace martlet::jetstream {
namespace {

class EachStorage : public Scenario, public testing::WithParamInterface<std::string> {};
INSTANTIATE_TEST_SUITE_P(Scenario, EachStorage, testing::Values("file", "memory"));

TEST_P(EachStorage, ADeposedLeaderUndoesWhatItCouldNotCommit) {
  Create(R"("num_replicas":3,"max_msgs_per_subject":1,"storage":")" + GetParam() + "\"");
  for (const char* const subject : {"s.a", "s.b", "s.c"}) Publish("kept", subject);
  Server& old = Leader();
  const std::string before = ContentOf(*old.Find("S"));
  Isolate(old);
  bool is_answered = false;
  const auto note = [&](const auto& reply) { is_answered |= reply && !reply->body.empty(); };
  world_.Request(IndexOf(old), "s.b", "lost", {}, 5000, note);
  world_.Pass(5000);
  EXPECT_FALSE(is_answered);
  EXPECT_EQ(ContentOf(*old.Find("S")), before);
  world_.Reconnect();
  ASSERT_TRUE(BecomeEqual());
  EXPECT_EQ(Publish("next", "s.d"), 4);
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(world_.log.find("is copied from a peer"), std::string::npos);
}

TEST_P(EachStorage, AMemberThatMissesMoreThanTheLogKeepsGetsACopy) {
  Create(R"("num_replicas":3,"max_msgs_per_subject":3,"storage":")" + GetParam() + "\"");
  for (const char* const subject : {"s.a", "s.b", "s.c"}) Publish("old", subject);
  Server& absent = world_.servers[IndexOf(Leader()) == 2 ? 1 : 2];
  Isolate(absent);
  world_.Pass(3000);
  for (int i = 0; i < 40; ++i) ASSERT_NE(Publish(std::string(1 << 20, 'x'), "s.b"), 0);
  world_.Reconnect();
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 5);
}

TEST_P(EachStorage, AMemberDropsOldMessagesBeforeItCopiesAndMayRestartMeanwhile) {
  Create(R"("num_replicas":3,"max_msgs":45,"storage":")" + GetParam() + "\"");
  for (int i = 0; i < 45; ++i) Publish("old");
  Server& absent = world_.servers[IndexOf(Leader()) == 2 ? 1 : 2];
  world_.Pass(1000);
  Isolate(absent);
  world_.Pass(3000);
  for (int i = 0; i < 40; ++i) ASSERT_NE(Publish(std::string(1 << 20, 'x')), 0);
  world_.Pass(15'000);
  world_.Reconnect();
  const auto state = [&] { return absent.Find("S")->store().log()->state(); };
  for (int ms = 0; ms < 20'000 && state().last_sequence == 45; ++ms) world_.Pass(1);
  EXPECT_LT(state().last_sequence, 85U);
  EXPECT_EQ(state().first_sequence, 41U);
  absent.Kill(false);
  absent.Start();
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 45);
  EXPECT_EQ(world_.log.find("differs"), std::string::npos);
}

TEST_F(Scenario, AServerThatStopsWaitsForTheCopyThatItsMajorityNeeds) {
  Create(R"("num_replicas":3,"max_msgs":5)");
  const size_t leader = IndexOf(Leader());
  Server& behind = world_.servers[leader == 2 ? 1 : 2];
  Server& stopping = world_.servers[3 - leader - IndexOf(behind)];
  Isolate(behind);
  world_.Pass(3000);
  for (int i = 0; i < 40; ++i) ASSERT_NE(Publish(std::string(1 << 20, 'x')), 0);
  world_.Reconnect();
  const auto is_ready = [&] {
    return behind.Find("S")->group().needs_copy() &&
           stopping.cluster().servers().IsOnline(behind.id);
  };
  for (int ms = 0; ms < 5000 && !is_ready(); ++ms) world_.Pass(1);
  ASSERT_TRUE(is_ready());
  stopping.Stop();
  int acknowledged = 0;
  for (int i = 0; i < 200; ++i, world_.Pass(1)) {
    world_.Request(leader, "s.a", "x", {}, 5000,
                   [&](const auto& reply) { acknowledged += reply && reply->Number("seq") != 0; });
  }
  world_.Pass(6000);
  EXPECT_FALSE(stopping.is_up());
  EXPECT_EQ(acknowledged, 200);
}

TEST_F(Scenario, TheEndOfACopyKeepsWhatALeaderThatHadAppliedMoreHasSent) {
  Create(R"("num_replicas":3,"storage":"memory")");
  for (int i = 0; i < 2; ++i) Publish("old");
  world_.Pass(1000);
  ReplicaStore& store = Follower().Find("S")->store();
  Follower().Find("S")->strand().Post([&](Strand&) {
    EntryWriter piece;
    piece.Add(op::Append{{3, store.log()->state().last_time_ns, "s.a", "", "new"}});
    EXPECT_TRUE(store.AddCopied(piece.Take()) && store.Complete(store.Record(), {2, 2}, 0));
  });
  world_.Pass(1);
  EXPECT_EQ(store.Ranges(), (std::vector<uint64_t>{2, 3}));
}

// The size of the only message to copy. A small one comes with the last piece, which does the
// removal. For a large one the member makes room first.
class InterruptedCopy : public Scenario, public testing::WithParamInterface<size_t> {};
INSTANTIATE_TEST_SUITE_P(Scenario, InterruptedCopy, testing::Values(size_t{1}, size_t{1} << 20));

TEST_P(InterruptedCopy, ARemovalWithoutItsCheckpointIsNoDamage) {
  Create(R"("num_replicas":3,"max_msgs_per_subject":1)");
  for (const char* const subject : {"s.a", "s.b"}) Publish("old", subject);
  Server& absent = world_.servers[IndexOf(Leader()) == 2 ? 1 : 2];
  world_.Pass(1000);
  Isolate(absent);
  world_.Pass(3000);
  for (int i = 0; i < 40; ++i) ASSERT_NE(Publish(std::string(1 << 20, 'x')), 0);
  ASSERT_NE(Publish(std::string(GetParam(), 'x')), 0);
  world_.Pass(15'000);

  const Replica* replica = absent.Find("S");
  absent.disk->set_fault([&](const std::string& path) {
    return path.find("/stream.") != path.npos && replica->store().log()->state().first_sequence > 1;
  });
  world_.Reconnect();
  EXPECT_TRUE(world_.Await([&] { return !replica->files.failure().empty(); }));
  absent.disk->Heal();
  absent.Kill(true);
  Isolate(absent);
  absent.Start();
  world_.Pass(3000);
  replica = absent.Find("S");
  ASSERT_NE(replica, nullptr);
  EXPECT_FALSE(replica->store().has_expected_totals());

  world_.Reconnect();
  ASSERT_TRUE(BecomeEqual());
  EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("is copied from a peer")));
  EXPECT_LE(replica->damage.trusted_from(), replica->group().applied().index);
}

TEST_F(Scenario, AResponseWaitsForTheInterestThatItsRequestHasOvertaken) {
  world_.servers[2].settings.server_tags = {"last"};
  ASSERT_TRUE(world_.StartAll());
  world_.Pass(5000);
  world_.servers[2].lacks_interest_until = world_.now() + 300;
  EXPECT_TRUE(world_.Ask("$JS.API.STREAM.CREATE.S", Config(R"("placement":{"tags":["last"]})"))
                  .Has("did_create"));
}

TEST_F(Scenario, AResponseWaitsLongerForInterestWhileARouteIsHeldUp) {
  Create();
  world_.interest_delay_ms = 500;
  Leader().lacks_interest_until = world_.now() + 1200;
  EXPECT_EQ(world_.Ask("$JS.API.STREAM.UPDATE.S", Config(R"("num_replicas":3,"max_msgs":5)"))
                .Number("max_msgs"),
            5);
}

TEST_F(Scenario, AResponseWaitsForTheRouteToItsClient) {
  Create();
  while (Leader().cluster().meta().leads()) world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S");
  Server& leader = Leader();
  const Server& via = *std::ranges::find_if(world_.servers, [&](Server& one) {
    return &one != &leader && !one.cluster().meta().leads();
  });
  world_.Cut(IndexOf(leader), IndexOf(via), /*noticed=*/true);
  leader.lacks_interest_until = world_.now() + 1200;
  world_.At(leader.lacks_interest_until, [&] { world_.Reconnect(); });
  uint64_t limit = 0;
  world_.Request(IndexOf(via), "$JS.API.STREAM.UPDATE.S",
                 Config(R"("num_replicas":3,"max_msgs":5)"), {}, 5000,
                 [&](const auto& reply) { limit = reply ? reply->Number("max_msgs") : 0; });
  world_.Pass(5100);
  EXPECT_EQ(limit, 5U);
}

TEST_F(Scenario, ANewLeaderDoesNotRepeatAResponseForWhichItLackedInterest) {
  Create();
  Server& next = Follower();
  int responses = 0;
  world_.on_publish = [&](const Outgoing& message) {
    responses += message.body.find("stream_update_response") != std::string_view::npos;
  };
  next.lacks_interest_until = world_.now() + 400;
  world_.Ask("$JS.API.STREAM.UPDATE.S", Config(R"("num_replicas":3,"max_msgs":5)"));
  world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
             R"({"placement":{"preferred":")" + next.name + "\"}}");
  world_.Pass(2000);
  world_.on_publish = nullptr;
  EXPECT_EQ(&Leader(), &next);
  EXPECT_EQ(responses, 1);
}

TEST_F(Scenario, ALeaderAnswersTheMoveThatRemovesIt) {
  Create(R"("num_replicas":1)");
  for (const uint64_t interest_ms : {0U, 300U}) {
    world_.Pass(4000);
    const uint64_t began = world_.now();
    Leader().lacks_interest_until = began + interest_ms;
    EXPECT_TRUE(world_.Ask("$JS.API.ACCOUNT.STREAM.MOVE.$G.S", {}, {}, ClusterWorld::kSystemAccount)
                    .Has("config"));
    EXPECT_LT(world_.now() - began, interest_ms + 200);
  }
}

TEST_F(Scenario, ACopyCrossesASlowRouteWithoutAnElection) {
  Create(R"("num_replicas":3,"storage":"memory")");
  for (int i = 0; i < 100; ++i) ASSERT_NE(Publish(std::string(80'000, 'x')), 0);
  Server& far = world_.servers[IndexOf(Leader()) == 2 ? 1 : 2];
  far.Kill(true);
  world_.Pass(3000);
  const uint64_t term = Leader().Find("S")->group().term();
  world_.far = &far;
  world_.far_bytes_in_ms = 500;
  far.Start();
  const uint64_t began = world_.now();
  ASSERT_TRUE(world_.StartAll());
  EXPECT_LT(world_.now() - began, 8'000'000 / 500 * 3 / 2);
  EXPECT_EQ(Leader().Find("S")->group().term(), term);
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Scenario, AMemberIsHealthyOnlyWhenItHasWhatItMissed) {
  Create();
  Server& far = world_.servers[IndexOf(Leader()) == 2 ? 1 : 2];
  far.Kill(true);
  world_.Pass(3000);
  for (int i = 0; i < 20; ++i) ASSERT_NE(Publish(std::string(200'000, 'x')), 0);
  world_.far = &far;
  world_.far_delay_ms = 50;
  world_.far_bytes_in_ms = 5000;
  far.Start();
  const auto messages = [&] { return far.Find("S")->store().log()->state().messages; };
  ASSERT_TRUE(world_.Await([&] { return far.Find("S") != nullptr; }));
  for (int ms = 0; ms < 20'000 && messages() < 20; ++ms) {
    ASSERT_NE(far.Complaint(), "") << messages();
    world_.Pass(1);
  }
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Scenario, IdleConsumersCostNoEntryAtAChangeOfLeaderAndFewCheckpoints) {
  constexpr uint64_t kConsumers = 1600;
  Create(R"("num_replicas":3,"max_consumers":2000)");
  for (uint64_t i = 0; i < kConsumers; ++i) {
    const std::string name = "c" + std::to_string(i);
    const std::string body = R"({"stream_name":"S","config":{"durable_name":")" + name +
                             R"(","filter_subject":"s.none","deliver_subject":"d"}})";
    world_.Publish(0, {.subject = "$JS.API.CONSUMER.CREATE.S." + name, .reply = "x", .body = body});
  }
  Server& next = Follower();
  ASSERT_TRUE(world_.Await([&] { return next.Find("S")->store().consumers() == kConsumers; }));
  const auto checkpoint = [&] { return next.Find("S")->store().head().member.index; };
  ASSERT_TRUE(world_.Await([&] { return next.Find("S")->store().unsaved_bytes() == 0; }));
  const uint64_t saved = checkpoint();

  world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
             R"({"placement":{"preferred":")" + next.name + "\"}}");
  ASSERT_TRUE(world_.Await([&] { return &Leader() == &next; }));
  ASSERT_NE(Publish("x"), 0);
  world_.Pass(12'000);
  EXPECT_LT(next.Find("S")->store().unsaved_bytes(), kConsumers);
  EXPECT_EQ(checkpoint(), saved);
  EXPECT_TRUE(world_.Await([&] { return checkpoint() > saved; }));
}

TEST_F(Scenario, SmallStreamsAreCopiedManyAtATime) {
  constexpr int kStreams = 200;
  ASSERT_TRUE(world_.StartAll());
  for (int i = 0; i < kStreams; ++i) {
    const std::string name = "M" + std::to_string(i);
    ASSERT_TRUE(world_
                    .Ask("$JS.API.STREAM.CREATE." + name,
                         R"({"name":")" + name + R"(","num_replicas":3,"storage":"memory"})")
                    .Has("did_create"));
    ASSERT_EQ(Publish("x", name), 1);
  }
  Server& far = world_.servers[2];
  far.Kill(true);
  world_.Pass(3000);
  world_.far = &far;
  world_.far_delay_ms = 100;
  const uint64_t began = world_.now();
  ASSERT_TRUE(world_.StartAll());
  // Four at a time would take 10 s.
  EXPECT_LT(world_.now() - began, 5000);
  for (int i = 0; i < kStreams; ++i) {
    EXPECT_EQ(far.Find("M" + std::to_string(i))->store().log()->state().messages, 1);
  }
}

TEST_F(Scenario, AMajorityThatNeedsAMemberWithoutACopyGoesOn) {
  Create(R"("num_replicas":3,"max_msgs":3)");
  for (const bool leader_stays : {true, false}) {
    Server& leader = Leader();
    Server& absent = Follower();
    Server& third = world_.servers[3 - IndexOf(leader) - IndexOf(absent)];
    Isolate(absent);
    ASSERT_TRUE(world_.Await([&] { return !leader.cluster().servers().IsOnline(absent.id); }));
    for (int i = 0; i < 40; ++i) {
      world_.Request(IndexOf(leader), "s.a", std::string(1 << 20, 'x'), {}, 100,
                     [](const auto&) {});
      world_.Pass(100);
    }
    (leader_stays ? third : leader).Kill(true);
    world_.Request(IndexOf(leader), "s.a", "waits", {}, 100, [](const auto&) {});
    world_.Pass(50);
    world_.Reconnect();
    EXPECT_TRUE(world_.Await([&] { return Publish("x") != 0; }, 20'000)) << leader_stays;
    ASSERT_TRUE(world_.StartAll());
    ASSERT_TRUE(BecomeEqual());
    world_.Pass(70'000);
  }
}

TEST_F(Scenario, ANewLeaderKnowsTheIdOfAMessageThatIsGone) {
  Create(R"("num_replicas":3,"max_msgs":1)");
  const std::string id = "NATS/1.0\r\nNats-Msg-Id: job\r\n\r\n";
  world_.Ask("s.a", "first", id);
  Publish("second");
  Leader().Kill(true);
  Leader();
  const auto again = world_.Ask("s.a", "first", id);
  EXPECT_TRUE(again.Has("duplicate")) << again.body;
  EXPECT_EQ(again.Number("seq"), 1);
  world_.Pass(121'000);
  EXPECT_EQ(world_.Ask("s.a", "first", id).Number("seq"), 3);
}

TEST_F(Scenario, APublishThatARouteHasHeldBackIsNotStoredAgain) {
  Create();
  Server& old = Leader();
  Server& via = Follower();
  Isolate(old);
  old.PauseUntil(world_.now() + 3000);
  world_.Pass(2900);
  uint64_t sequence = 0;
  world_.Request(IndexOf(via), "s.a", "once", {}, 100,
                 [&](const auto& reply) { sequence = reply ? reply->Number("seq") : 0; });
  world_.Pass(1000);
  ASSERT_EQ(sequence, 1);
  world_.Reconnect(10'000);
  ASSERT_TRUE(world_.Await(
      [&] {
        world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
                   R"({"placement":{"preferred":")" + old.name + R"("}})");
        return &Leader() == &old;
      },
      9000));
  world_.Pass(10'000);
  EXPECT_EQ(&Leader(), &old);
  EXPECT_EQ(Messages(), 1);
}

TEST_F(Scenario, AMemoryStreamThatBeginsEmptyHasItsDurableConsumers) {
  Create(R"("num_replicas":3,"storage":"memory","retention":"interest")");
  for (const std::string name : {"kept", "deleted"}) {
    world_.Ask("$JS.API.CONSUMER.CREATE.S." + name,
               R"({"stream_name":"S","config":{"ack_policy":"explicit","durable_name":")" + name +
                   R"("}})");
    world_.Pass(1000);
  }
  world_.Ask("$JS.API.CONSUMER.DELETE.S.deleted");
  Publish("lost");
  world_.Pass(1000);
  for (Server& server : world_.servers) server.Kill(true);
  ASSERT_TRUE(world_.StartAll());
  Leader();
  EXPECT_EQ(Publish("new"), 1);
  EXPECT_TRUE(world_.Ask("$JS.API.CONSUMER.NAMES.S").Has(R"(["kept"])"));
  EXPECT_EQ(world_.Ask("$JS.API.CONSUMER.MSG.NEXT.S.kept").body, "new");
}

TEST_F(Scenario, AFounderThatLosesItsLogDoesNotFoundAgain) {
  Create();
  Publish("kept");
  Server& founder = world_.servers.front();
  const GroupId group = founder.cluster().meta().group().id();
  founder.Kill(true);
  for (const std::string& path : founder.disk->Files()) {
    for (int i = 0; i < 200 && path.starts_with("raft/"); ++i) founder.disk->Flip(path);
  }
  ASSERT_TRUE(world_.StartAll());
  EXPECT_NE(world_.log.find("has lost its log of the meta group"), std::string::npos);
  EXPECT_EQ(founder.cluster().meta().group().id(), group);
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 1);
}

TEST_F(Scenario, AServerWhoseLogIsDeletedDoesNotElectALaggingReplica) {
  Create();
  Server& damaged = Leader();
  Server& lagging = Follower();
  lagging.Kill(true);
  ASSERT_EQ(Publish("acknowledged"), 1);
  for (Server& server : world_.servers) {
    if (server.is_up()) server.Kill(true);
  }
  for (const std::string& path : damaged.disk->Files()) {
    if (path.starts_with("raft/")) damaged.disk->Remove(path);
  }
  damaged.Start();
  lagging.Start();
  world_.Pass(15'000);
  EXPECT_EQ(world_.LeaderOf("S"), nullptr);
  ASSERT_TRUE(world_.StartAll() && BecomeEqual());
  EXPECT_EQ(Messages(), 1);
}

TEST_F(Scenario, AReplicaWithMessagesThatTheLeaderLacksSetsThemAside) {
  Create();
  Server& intact = Leader();
  Server& lagging = Follower();
  Server& damaged = world_.servers[3 - IndexOf(intact) - IndexOf(lagging)];
  lagging.Kill(true);
  const std::string path = "raft/1.log";
  std::string before;
  ASSERT_EQ(Publish("common"), 1);
  ASSERT_TRUE(damaged.disk->ReadIfPresent(path, SIZE_MAX, before));
  for (uint64_t sequence = 2; sequence <= 20; ++sequence) ASSERT_EQ(Publish("old"), sequence);
  damaged.Kill(true);
  intact.Kill(true);
  damaged.disk->Truncate(path, store::WholePages(before.find_last_not_of('\0') + 1));
  damaged.Start();
  lagging.Start();
  Leader();
  ASSERT_EQ(Publish("new"), 2) << "nothing records the end of a busy log";
  intact.Start();
  ASSERT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 2);
  EXPECT_NE(world_.log.find("up to sequence 20 are now in martlet/replaced/"), std::string::npos);
}

TEST_F(Scenario, AStreamThatOnlyLostLogsKnewIsSetAsideAndCanBeCreatedAgain) {
  Create();
  ASSERT_EQ(Publish("old"), 1);
  world_.Pass(12'000);
  for (Server& server : world_.servers) server.Kill(true);
  for (Server& server : world_.servers) {
    for (const std::string& path : server.disk->Files()) {
      if (path.starts_with("raft/")) server.disk->Remove(path);
    }
    server.Start();
  }
  world_.Pass(15'000);
  world_.Request(
      0, "$JS.API.META.RESCUE", {}, {}, 5000, [](const auto& /*reply*/) {},
      ClusterWorld::kSystemAccount);
  world_.Pass(6000);
  EXPECT_NE(world_.log.find("up to sequence 1 are now in martlet/replaced/"), std::string::npos);
  ASSERT_TRUE(
      world_.Ask("$JS.API.STREAM.CREATE.S", Config(R"("num_replicas":3)")).Has("did_create"));
  EXPECT_EQ(Publish("new"), 1);
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Scenario, AnOnlyReplicaReportsWhatItsLogMayHaveHad) {
  Create(R"("num_replicas":1)");
  ASSERT_EQ(Publish("lost"), 1);
  Server& holder = Leader();
  holder.Kill(true);
  holder.disk->Truncate("raft/1.log", 0);
  ASSERT_TRUE(world_.StartAll());
  Leader();
  EXPECT_NE(world_.log.find("any messages after sequence 0 are lost"), std::string::npos);
}

TEST_F(Scenario, AFounderWhoseLogIsEmptiedDoesNotLeadAlone) {
  Create(R"("num_replicas":1)");
  world_.Ask("$JS.API.STREAM.UPDATE.S", Config(R"("num_replicas":3)"));
  ASSERT_TRUE(BecomeEqual());
  world_.Pass(300);
  for (Server& server : world_.servers) server.Kill(true);
  for (Server& server : world_.servers) {
    for (const std::string& path : server.disk->Files()) {
      if (path.starts_with("raft/") && path.ends_with(".log")) server.disk->Truncate(path, 0);
    }
    server.Start();
    world_.Pass(5000);
    EXPECT_FALSE(server.cluster().meta().leads()) << server.name;
    EXPECT_EQ(world_.LeaderOf("S"), nullptr) << server.name;
    server.Kill(true);
  }
}

TEST_F(Scenario, ALeaderWithoutAMajorityAnswersNoRead) {
  Create();
  Publish("one");
  Server& old = Leader();
  Isolate(old);
  std::string answer;
  world_.Request(IndexOf(old), "$JS.API.STREAM.MSG.GET.S", R"({"seq":1})", {}, 5000,
                 [&](const auto& reply) { answer = reply ? reply->body : "timeout"; });
  world_.Pass(6000);
  EXPECT_EQ(answer.find("\"message\""), std::string::npos) << answer;
}

// Small messages share a block. A large one has its own, of which no sector is only padding.
class EachLayout : public Scenario, public testing::WithParamInterface<size_t> {};
INSTANTIATE_TEST_SUITE_P(Scenario, EachLayout, testing::Values(100, 4000));

TEST_P(EachLayout, DamageThatAReadFindsIsRepairedAndNeverReportedAsAbsence) {
  Create();
  for (int i = 0; i < 30; ++i) Publish(std::string(GetParam(), 'x'));
  world_.Pass(30'000);
  Server& old = Leader();
  old.disk->Spoil(FirstBlock(old), false);
  for (int sequence = 1; sequence <= 30; ++sequence) {
    ASSERT_TRUE(world_.Await([&] {
      const auto reply =
          world_.Ask("$JS.API.STREAM.MSG.GET.S", R"({"seq":)" + std::to_string(sequence) + "}");
      EXPECT_FALSE(reply.Has("no message found"));
      return reply.Has("\"message\"");
    }));
  }
  EXPECT_TRUE(BecomeEqual());
  EXPECT_NE(world_.log.find(old.name + " JetStream stream '$G > S' is repaired"),
            std::string::npos);
  EXPECT_EQ(Messages(), 30);
}

TEST_F(Scenario, WhereAllReplicasAreDamagedTheRestIsServed) {
  Create();
  for (int i = 0; i < 30; ++i) Publish(std::string(600, 'x'));
  world_.Pass(1000);
  for (Server& server : world_.servers) Stop(server);
  for (Server& server : world_.servers) server.disk->Remove(FirstBlock(server));
  ASSERT_TRUE(world_.StartAll());
  ASSERT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 29) << "each message has a block";
  EXPECT_EQ(Publish("next"), 31);
  EXPECT_NE(world_.log.find("goes on with 29 of 30 messages"), std::string::npos);
}

TEST_F(Scenario, ALeaderWhoseDiskHangsIsReplaced) {
  Create();
  Server& old = Leader();
  old.HangDiskUntil(world_.now() + 20'000);
  EXPECT_TRUE(world_.Await([&] { return Publish("x") != 0; }, 12'000));
  EXPECT_NE(&Leader(), &old);
  world_.Pass(20'000);
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Scenario, TheOnlyReplicaSurvivesAStartWithoutItsVolume) {
  Create(R"("num_replicas":1)");
  Publish("one");
  Server& holder = Leader();
  Stop(holder);
  auto volume = std::move(holder.disk);
  const ServerId id = holder.id;
  holder.Wipe();
  holder.Start();
  world_.Pass(10'000);
  EXPECT_EQ(world_.Ask("$JS.API.STREAM.INFO.S").Number("err_code"), 10059);
  Stop(holder);
  holder.disk = std::move(volume);
  holder.id = id;
  ASSERT_TRUE(world_.StartAll());
  EXPECT_EQ(Publish("two"), 2);
}

TEST_F(Scenario, FormerStoresThatReturnTogetherAcknowledgeNoSequenceAgain) {
  Create();
  Publish("one");
  world_.Pass(1000);
  for (Server& server : world_.servers) server.Kill(false);
  std::map<size_t, std::pair<ServerId, std::unique_ptr<store::SimulatedDisk>>> volumes;
  for (const size_t i : {1U, 2U}) {
    volumes[i] = {world_.servers[i].id, std::move(world_.servers[i].disk)};
    world_.servers[i].Wipe();
  }
  ASSERT_TRUE(world_.StartAll());
  EXPECT_THAT(world_.log, testing::HasSubstr("goes on from sequence 1 on n0"));
  ASSERT_EQ(Publish("two"), 2);
  world_.Pass(1000);
  for (auto& [i, volume] : volumes) {
    world_.servers[i].Kill(true);
    std::tie(world_.servers[i].id, world_.servers[i].disk) = std::move(volume);
    world_.servers[i].Start();
  }
  world_.Pass(3000);
  uint64_t sequence = 0;
  ASSERT_TRUE(world_.Await([&] { return (sequence = Publish("three")) != 0; }));
  EXPECT_EQ(sequence, 3);
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(world_.servers[1].disk->ReadDirectory("replaced")->size(), 1);
}

TEST_F(Scenario, ARescuedStreamIsReadyAndItsFormerCopyIsKept) {
  Create(R"("num_replicas":1)");
  Publish("old");
  Server& holder = Leader();
  holder.Kill(true);
  world_.Pass(4000);
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.RESCUE.S").Has("success"));
  EXPECT_EQ(Publish("new"), 1);
  ASSERT_TRUE(world_.StartAll());
  world_.Pass(1000);
  EXPECT_EQ(holder.disk->ReadDirectory("replaced")->size(), 1);
}

TEST_F(Scenario, AStreamThatIsDeletedDuringAnAbsenceStaysDeleted) {
  Create();
  Publish("old");
  Server& absent = world_.servers[2];
  absent.Kill(true);
  world_.Pass(3000);
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.DELETE.S").Has("success"));
  ASSERT_TRUE(
      world_.Ask("$JS.API.STREAM.CREATE.S", Config(R"("num_replicas":3)")).Has("did_create"));
  EXPECT_EQ(Publish("new"), 1);
  ASSERT_TRUE(world_.StartAll());
  ASSERT_TRUE(BecomeEqual());
  EXPECT_TRUE(ContentOf(*absent.Find("S")).ends_with("new"));
  EXPECT_EQ(absent.disk->ReadDirectory("streams")->size(), 1);
}

TEST_F(Scenario, ALeaderWithAnOldMetaStateKeepsTheNewLimits) {
  Create(R"("num_replicas":3,"max_msgs":2)");
  ASSERT_FALSE(world_.Ask("$JS.API.STREAM.UPDATE.S", Config(R"("num_replicas":3,"max_msgs":9)"))
                   .Has("error"));
  for (int i = 0; i < 9; ++i) Publish("x");
  for (Server& server : world_.servers) server.Kill(false);
  ASSERT_TRUE(world_.StartAll());
  EXPECT_EQ(Messages(), 9);
}

// Each call of the disk is the last one once.
TEST(Founders, EndWithTheSameConfigurationThoughTheyBeganWithDifferentOnes) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    ClusterWorld world(seed, 3);
    world.servers[0].settings.server_tags = {"!jetstream"};
    ASSERT_TRUE(world.StartAll());
    world.Pass(4000);
    const size_t late = 1 + seed % 2;
    for (const size_t other : {size_t{0}, 3 - late}) world.Cut(other, late, false);
    const std::string config = R"({"name":"S","num_replicas":2,"max_msgs":)";
    world.Request(0, "$JS.API.STREAM.CREATE.S", config + "5}", {}, 100, [](const auto&) {});
    world.Pass(100);
    world.Request(0, "$JS.API.STREAM.UPDATE.S", config + "7}", {}, 100, [](const auto&) {});
    world.Pass(100);
    world.Reconnect();
    ASSERT_TRUE(world.Await([&] { return world.LeaderOf("S") != nullptr; }));
    world.Pass(1000);
    for (const size_t peer : {size_t{1}, size_t{2}}) {
      EXPECT_THAT(ContentOf(*world.servers[peer].Find("S")), testing::HasSubstr(R"("max_msgs":7)"))
          << seed;
    }
  }
}

TEST(Adoption, APowerCutAtAnyStepLosesNeitherMessagesNorPositions) {
  for (int64_t calls = 0; calls < 60; ++calls) {
    ClusterWorld world(static_cast<uint64_t>(calls), 3);
    ClusterWorld::Server& holder = world.servers.front();
    holder.joins = false;
    holder.Start();
    world.Ask("$JS.API.STREAM.CREATE.S", R"({"name":"S"})");
    for (const char* const body : {"one", "two", "three"}) world.Ask("S", body);
    world.Ask("$JS.API.CONSUMER.CREATE.S.c",
              R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit"}})");
    world.Ask(world.Ask("$JS.API.CONSUMER.MSG.NEXT.S.c").reply, "+ACK");
    holder.Kill(true);
    holder.joins = true;
    for (ClusterWorld::Server& server : world.servers) server.Start();
    holder.disk->FailAfter(calls);
    world.Pass(1500);
    holder.Kill(false);
    ASSERT_TRUE(world.StartAll()) << world.log;
    ASSERT_TRUE(world.Await([&] { return world.LeaderOf("S") != nullptr; })) << world.log;
    ASSERT_FALSE(
        world.Ask("$JS.API.STREAM.UPDATE.S", R"({"name":"S","num_replicas":3})").Has("error"));
    world.Pass(2000);
    ASSERT_EQ(world.Complaint(), "") << world.Ask("$JS.API.STREAM.INFO.S").body;
    holder.Kill(false);
    // After a split vote that takes a second election.
    ASSERT_TRUE(world.Await([&] { return world.LeaderOf("S") != nullptr; }, 6000)) << calls;
    world.Pass(100);
    EXPECT_EQ(world.Ask("$JS.API.CONSUMER.MSG.NEXT.S.c").body, "two") << calls << "\n" << world.log;
    EXPECT_EQ(world.Ask("S", "four").Number("seq"), 4) << calls;
  }
}

TEST_F(Scenario, AStartCreatesAReplicaThatOnlyTheCheckpointNames) {
  ASSERT_TRUE(world_.StartAll());
  Server& late = world_.servers.back();
  late.disk->set_fault([](const std::string& path) { return path.starts_with("streams/"); });
  Create();
  ASSERT_EQ(Publish("one"), 1U);
  Stop(late);
  late.disk->Heal();
  late.Start();
  EXPECT_TRUE(BecomeEqual());
}

TEST_F(Scenario, IdleStreamsCostNoSteps) {
  ASSERT_TRUE(world_.StartAll());
  const auto steps_in_a_minute = [&] {
    world_.Pass(30'000);
    const uint64_t before = world_.servers[1].engine().steps();
    world_.Pass(60'000);
    return world_.servers[1].engine().steps() - before;
  };
  const uint64_t without = steps_in_a_minute();
  for (int i = 0; i < 200; ++i) {
    const std::string name = "S" + std::to_string(i);
    ASSERT_TRUE(
        world_.Ask("$JS.API.STREAM.CREATE." + name, R"({"num_replicas":3,"name":")" + name + "\"}")
            .Has("did_create"));
  }
  EXPECT_LE(steps_in_a_minute(), without + without / 10);
}

TEST_F(Scenario, LeadersMoveToTheMemberThatStillHasItsHub) {
  Create();
  Server& linked = Follower();
  for (Server& server : world_.servers) {
    if (&server != &linked) server.engine().SetCutOff({"$G"});
  }
  EXPECT_TRUE(world_.Await(
      [&] { return world_.LeaderOf("S") == &linked && linked.cluster().meta().leads(); }, 5000));
  linked.engine().SetCutOff({"$G"});
  const uint64_t term = linked.Find("S")->group().term();
  world_.Pass(10'000);
  EXPECT_EQ(linked.Find("S")->group().term(), term);
  EXPECT_EQ(Publish("a"), 1U);
  Server& back = Follower();
  back.engine().SetCutOff({"other"});
  EXPECT_TRUE(world_.Await([&] { return world_.LeaderOf("S") == &back; }, 5000));
}

}  // namespace
}  // namespace martlet::jetstream
