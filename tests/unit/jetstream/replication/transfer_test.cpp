// Planned changes of leader under clients that never retry.
// MARTLET_SEED names the first seed, and MARTLET_SEEDS how many.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cluster_world.h"
#include "fresh_seeds.h"
#include "jetstream/headers.h"
#include "rounds.h"
#include "scenario.h"
#include "stream_requests.h"

namespace martlet::jetstream {
namespace {

using Answer = std::optional<ClusterWorld::Reply>;

/// Clients of the first three servers. They send without waiting, and count all answers.
class Traffic {
 public:
  explicit Traffic(ClusterWorld& world) : world_(world) {}

  void Start() {
    for (size_t via = 0; via < 3; ++via) {
      const std::string name = "s." + std::to_string(via);
      Repeat(3, [=, this] { Send(via, name, std::to_string(++published_[name]), R"({"stream")"); });
    }
    world_.Listen(1, "same", [this](const Answer&) { ++same_answers_; });
    Repeat(2, [this] {
      ++published_["s.same"];
      Require(world_.Publish(1, {.subject = "s.same", .reply = "same", .body = "x"}),
              "no responder");
    });
    Repeat(10, [this] { Send(Any(), "$JS.API.DIRECT.GET.S", R"({"seq":1})", "first"); });
    Repeat(10, [this] { Send(Any(), "$JS.API.STREAM.INFO.S", {}, "\"messages\""); });
    Repeat(10, [this] { Send(Any(), "$JS.API.STREAM.INFO.NONE", {}, "10059"); });
    Repeat(30, [this] { UseNewConsumer(); });
    Repeat(60, [this] { UseNewStream(); });
    Consume("acked", true);
    Consume("unacked", false);
  }
  void Stop() {
    sends_ = false;
    world_.Pass(4000);
  }

  /// Each returns the first broken promise, or an empty text.
  std::string CheckAll() {
    for (const auto& [inbox, request] : requests_) {
      Require(request.answers == 1, request.subject + " of " + std::to_string(request.sent_at) +
                                        " has " + std::to_string(request.answers) + " answers");
    }
    Require(same_answers_ == published_["s.same"],
            "equal messages have the wrong count of answers");
    const std::map<std::string, uint64_t> stored = CheckLog(false);
    uint64_t total = 1;
    for (const auto& [subject, count] : published_) {
      Require(stored.contains(subject) && stored.at(subject) == count, subject + " is incomplete");
      total += count;
    }
    for (const auto& [name, reader] : readers_)
      Require(reader.received == total, name + " has got " + std::to_string(reader.received));
    return fault_;
  }
  std::string CheckSafety() {
    fault_.clear();
    CheckLog(true);
    Require(same_answers_ <= published_["s.same"], "equal messages have too many answers");
    for (const auto& [inbox, request] : requests_) {
      if (!request.subject.starts_with("s.")) continue;
      Require(request.answers <= 1, "a publish has two answers");
      Require(!request.has_succeeded || stored_.contains(request.subject + request.body),
              "an acknowledged message is lost");
      Require(request.has_succeeded || request.answers == 0 ||
                  !stored_.contains(request.subject + request.body),
              "a refused message is stored");
    }
    return fault_;
  }
  uint64_t longest_wait_ms() const { return longest_wait_ms_; }

 private:
  struct Request {
    std::string subject;
    std::string body;
    uint64_t sent_at;
    int answers = 0;
    bool has_succeeded = false;
  };
  struct Reader {
    uint64_t received = 0;
    uint64_t owed = 0;
  };

  size_t Any() { return world_.random.Below(3); }
  void Require(bool holds, const std::string& problem) {
    if (!holds && fault_.empty()) fault_ = "at " + std::to_string(world_.now()) + ": " + problem;
  }
  void Repeat(uint32_t pause_ms, const std::function<void()>& step) {
    world_.At(world_.now() + 1 + world_.random.Below(pause_ms), [=, this] {
      if (!sends_) return;
      step();
      Repeat(pause_ms, step);
    });
  }
  void Send(
      size_t via, const std::string& subject, const std::string& body, const std::string& expected,
      const std::function<void()>& then = [] {}) {
    const std::string inbox = "reply." + std::to_string(requests_.size());
    Request& request = requests_[inbox] = {subject, body, world_.now()};
    world_.Listen(via, inbox, [=, this, &request](const Answer& answer) {
      request.has_succeeded = (answer->headers + answer->body).find(expected) != std::string::npos;
      Require(request.has_succeeded, subject + " got " + answer->headers + answer->body);
      if (subject.starts_with("s."))
        longest_wait_ms_ = std::max(longest_wait_ms_, world_.now() - request.sent_at);
      if (++request.answers == 1 && request.has_succeeded) then();
    });
    Require(world_.Publish(via, {.subject = subject, .reply = inbox, .body = body}),
            subject + " has no responder");
  }
  // An answer follows the subscriptions on their route, so the client's server knows them.
  void UseNewConsumer() {
    const std::string name = "c" + std::to_string(requests_.size());
    const std::string config = ConsumerWith(name, R"("ack_policy":"none")");
    Send(0, "$JS.API.CONSUMER.CREATE.S." + name, config, "ack_floor", [=, this] {
      Send(0, "$JS.API.CONSUMER.MSG.NEXT.S." + name, "1", "first",
           [=, this] { Send(Any(), "$JS.API.CONSUMER.DELETE.S." + name, {}, "\"success\""); });
    });
  }
  void UseNewStream() {
    const std::string name = "T" + std::to_string(requests_.size());
    const std::string config =
        R"({"name":")" + name + R"(","storage":"memory","placement":{"tags":["stays"]}})";
    Send(Any(), "$JS.API.STREAM.CREATE." + name, config, "did_create",
         [=, this] { Send(Any(), "$JS.API.STREAM.DELETE." + name, {}, "\"success\""); });
  }
  // As Consume() of the clients does, with one inbox and equal requests.
  void Consume(const std::string& name, bool acks) {
    constexpr uint64_t kBatch = 20;
    Reader& reader = readers_[name];
    const auto pull = [=, this, &reader] {
      reader.owed += kBatch;
      const std::string subject = "$JS.API.CONSUMER.MSG.NEXT.S." + name;
      Require(world_.Publish(2, {.subject = subject, .reply = name, .body = "20"}), "no responder");
    };
    world_.Listen(2, name, [=, this, &reader](const Answer& message) {
      const std::string expected =
          "$JS.ACK.S." + name + ".1." + std::to_string(++reader.received) + ".";
      Require(message->reply.starts_with(expected),
              name + " got " + message->reply + message->headers + " instead of " + expected);
      Require(reader.owed-- > 0, name + " got more than it has asked for");
      if (acks && !message->reply.empty()) Send(2, message->reply, "+ACK", {});
      if (reader.owed <= kBatch) pull();
    });
    pull();
  }
  std::map<std::string, uint64_t> CheckLog(bool may_lack) {
    std::map<std::string, uint64_t> counts;
    ClusterWorld::Server* const leader = world_.LeaderOf("S");
    Require(leader != nullptr, "no leader");
    if (leader == nullptr) return counts;
    const store::MessageLog& log = *leader->Find("S")->store().log();
    for (uint64_t at = 2; at <= log.state().last_sequence; ++at) {
      store::StoredMessage message;
      Require(log.Read(at, message), "a message cannot be read");
      const std::string subject(message.subject);
      uint64_t& count = counts[subject];
      const uint64_t number =
          subject == "s.same" ? count + 1 : std::stoull(std::string(message.body));
      Require(may_lack ? number > count : number == count + 1,
              subject + " has " + std::to_string(number) + " after " + std::to_string(count));
      Require(number <= published_[subject], subject + " has too many messages");
      count = number;
      stored_.insert(subject + std::string(message.body));
    }
    return counts;
  }

  ClusterWorld& world_;
  bool sends_ = true;
  std::map<std::string, Request> requests_;
  std::map<std::string, uint64_t> published_;
  std::map<std::string, Reader> readers_;
  std::set<std::string> stored_;
  uint64_t same_answers_ = 0;
  uint64_t longest_wait_ms_ = 0;
  std::string fault_;
};

/// Five servers, of which the last two have no clients and may stop.
class Maintenance {
 public:
  explicit Maintenance(uint64_t seed) : world(seed, 5) {
    const unsigned shards = 1 + world.random.Below(ClusterWorld::kShardsMax);
    for (ClusterWorld::Server& server : world.servers) server.shard_count = shards;
    world.servers[0].settings.server_tags = {"stays"};
    world.interest_delay_ms = world.random.Below(3);
    EXPECT_TRUE(world.StartAll());
    EXPECT_TRUE(world.Ask("$JS.API.STREAM.CREATE.S", StreamWith(3)).Has("did_create"));
    world.Pass(1000);
    EXPECT_EQ(world.Ask("s.first", "first").Number("seq"), 1);
    for (const auto& [name, policy] : {std::pair("acked", "explicit"), {"unacked", "none"}}) {
      const std::string config =
          ConsumerWith(name, R"("ack_policy":")" + std::string(policy) + '"');
      EXPECT_TRUE(
          world.Ask(std::string("$JS.API.CONSUMER.CREATE.S.") + name, config).Has("ack_floor"));
    }
    world.Pass(20);
    traffic.Start();
    world.Pass(20);
  }

  void Ask(const std::string& subject, const std::string& body = {},
           AccountId account = subject::kGlobalAccount) {
    world.log += std::to_string(world.now()) + " " + subject + " " + body + "\n";
    world.Request(
        0, subject, body, {}, 100, [](const Answer&) {}, account);
  }
  void ChangeLeader() {
    const ClusterWorld::Server* const leader = world.LeaderOf("S");
    switch (world.random.Below(8)) {
      case 0:
        return Ask("$JS.API.STREAM.UPDATE.S", StreamWith(3 + 2 * world.random.Below(2)));
      case 1:
        if (leader != nullptr)
          Ask("$JS.API.STREAM.PEER.REMOVE.S", R"({"peer":")" + leader->name + "\"}");
        return;
      case 2:
      case 3:
        return Ask("$JS.API.META.LEADER.STEPDOWN", {}, ClusterWorld::kSystemAccount);
      case 4:
        if (world.Complaint().empty()) Restart(world.servers[3 + world.random.Below(2)]);
        return;
      default:
        return Ask("$JS.API.STREAM.LEADER.STEPDOWN.S");
    }
  }

  std::string RecoverAndCheckSafety() {
    if (!world.StartAll()) return "no recovery: " + world.Complaint();
    // Servers are healthy during a transfer, which goes on only once its frames arrive again.
    world.Await([&] { return world.LeaderOf("S") != nullptr; }, 3000);
    return traffic.CheckSafety();
  }

  ClusterWorld world;
  Traffic traffic{world};

 private:
  void Restart(ClusterWorld::Server& server) {
    server.Stop();
    EXPECT_TRUE(world.Await([&] { return !server.is_up(); }));
    EXPECT_TRUE(world.StartAll());
  }
};

void ForEachSeed(uint64_t usual, const std::function<std::string(Maintenance&, uint64_t)>& run) {
  const std::vector<uint64_t> seeds = TestSeeds(usual);
  for (const uint64_t seed : seeds) {
    Maintenance cluster(seed);
    const std::string fault = run(cluster, seed);
    EXPECT_EQ(fault, "") << "seed " << seed << "\n" << (seeds.size() == 1 ? cluster.world.log : "");
  }
}

std::string ChangeLeaderOften(Maintenance& cluster, uint64_t /*seed*/) {
  for (int change = 0; change < 12; ++change) {
    cluster.ChangeLeader();
    cluster.world.Pass(cluster.world.random.Below(150));
  }
  cluster.traffic.Stop();
  return cluster.traffic.CheckAll();
}

TEST(Transfer, NoClientNoticesAPlannedChangeOfLeader) {
  ForEachSeed(Rounds(12U), ChangeLeaderOften);
}

// The first successor restarts, which adds an entry, and the next attempt follows within 2 s.
TEST(Transfer, NoClientNoticesASecondAttemptOfTheMetaLeader) {
  Maintenance cluster(610000014);
  EXPECT_EQ(ChangeLeaderOften(cluster, 0), "");
}

TEST(Transfer, NoClientNoticesThatTheNextMetaLeaderStopsInItsElection) {
  Maintenance cluster(196002497);
  EXPECT_EQ(ChangeLeaderOften(cluster, 0), "");
}

TEST(Transfer, PausesAStreamForAFewRoundTrips) {
  Maintenance cluster(1);
  std::set<const ClusterWorld::Server*> leaders;
  for (int change = 0; change < 10; ++change) {
    cluster.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S");
    cluster.world.Pass(200);
    leaders.insert(cluster.world.LeaderOf("S"));
  }
  cluster.traffic.Stop();
  EXPECT_EQ(cluster.traffic.CheckAll(), "");
  EXPECT_EQ(leaders.size(), 3);
  // In simulated time, where a round trip with a sync takes about 10 ms.
  EXPECT_LT(cluster.traffic.longest_wait_ms(), raft::Node::kTickMs);
}

// The seed chooses the moment, which covers all steps of a transfer.
std::string FailDuringTransfer(Maintenance& cluster, uint64_t seed) {
  ClusterWorld& world = cluster.world;
  ClusterWorld::Server* const leader = world.LeaderOf("S");
  const auto successor = std::ranges::find_if(world.servers, [&](ClusterWorld::Server& one) {
    return &one != leader && one.Find("S") != nullptr;
  });
  cluster.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
              R"({"placement":{"preferred":")" + successor->name + "\"}}");
  world.Pass(seed % 60);
  ClusterWorld::Server& victim = world.random.Below(2) == 0 ? *leader : *successor;
  switch (world.random.Below(4)) {
    case 0:
      victim.PauseUntil(world.now() + world.random.Below(2500));
      break;
    case 1:
      world.lost_frames_in_100 = 50;
      break;
    default:
      victim.Kill(world.random.Below(2) == 0);
  }
  world.Pass(100);
  cluster.traffic.Stop();
  world.lost_frames_in_100 = 0;
  return cluster.RecoverAndCheckSafety();
}

TEST(Transfer, StoresNothingTwiceIfAServerFailsMeanwhile) {
  ForEachSeed(Rounds(60U), FailDuringTransfer);
}

TEST(Transfer, EndsAfterLostFramesHaveDelayedItForSeconds) {
  constexpr uint64_t kSeed = 182034452;
  Maintenance cluster(kSeed);
  EXPECT_EQ(FailDuringTransfer(cluster, kSeed), "");
  EXPECT_EQ(cluster.world.LeaderOf("S"), &cluster.world.servers[0]);
}

// The seed chooses the moment.
TEST(Transfer, StoresNothingTwiceIfTheDiskOfTheSuccessorFailsMeanwhile) {
  ForEachSeed(Rounds(20U), [](Maintenance& cluster, uint64_t seed) {
    ClusterWorld& world = cluster.world;
    const ClusterWorld::Server* const leader = world.LeaderOf("S");
    const auto successor = std::ranges::find_if(world.servers, [&](ClusterWorld::Server& one) {
      return &one != leader && one.Find("S") != nullptr;
    });
    cluster.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
                R"({"placement":{"preferred":")" + successor->name + "\"}}");
    world.Pass(3 * (seed % 20));
    successor->disk->FailAfter(0);
    world.Pass(100);
    const bool goes_on = world.Await(
        [&] { return world.LeaderOf("S") != nullptr && world.LeaderOf("S") != &*successor; }, 3000);
    cluster.traffic.Stop();
    successor->disk->Heal();
    if (!goes_on) return std::string("no other member leads");
    return cluster.RecoverAndCheckSafety();
  });
}

TEST_F(Scenario, ALeaderThatStopsStaysUntilItsSuccessorNeedsItsVoteNoMore) {
  Create(R"("num_replicas":2)");
  Server& old = Leader();
  Stop(old);
  world_.Pass(50);
  EXPECT_NE(world_.LeaderOf("S"), nullptr);
}

// The seed chooses the moment.
TEST(Transfer, NoClientNoticesThatTheSuccessorStopsMeanwhile) {
  ForEachSeed(Rounds(30U), [](Maintenance& cluster, uint64_t seed) {
    ClusterWorld& world = cluster.world;
    cluster.Ask("$JS.API.STREAM.UPDATE.S", StreamWith(5));
    world.Pass(300);
    ClusterWorld::Server& successor =
        world.servers[world.LeaderOf("S") == &world.servers[4] ? 3 : 4];
    cluster.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
                R"({"placement":{"preferred":")" + successor.name + "\"}}");
    world.Pass(2 * (seed % 30));
    successor.Stop();
    world.Pass(200);
    cluster.traffic.Stop();
    return cluster.traffic.longest_wait_ms() < 1000 ? cluster.traffic.CheckAll() : "a long pause";
  });
}

// Each round stalls the disks at another moment of the election.
TEST_F(Scenario, ReplicaReadsGoOnThroughASlowStepDown) {
  for (Server& server : world_.servers) server.settings.options.replica_reads = true;
  Create(R"("num_replicas":3,"allow_direct":true)");
  Publish("a");
  for (uint64_t moment = 0; moment < 40; moment += 2) {
    world_.Request(0, "$JS.API.STREAM.LEADER.STEPDOWN.S", {}, {}, 100, [](const Answer&) {});
    world_.Pass(moment);
    for (Server& server : world_.servers) server.HangDiskUntil(world_.now() + 900);
    for (int step = 0; step < 150; ++step) {
      ASSERT_TRUE(world_.Publish(0, {.subject = "$JS.API.DIRECT.GET.S"})) << moment << " " << step;
      world_.Pass(10);
    }
  }
}

TEST_F(Scenario, ASlowElectionIsNoLossOfQuorum) {
  Create();
  const auto stall = [&] {
    for (Server& server : world_.servers) server.PauseUntil(world_.now() + 1500);
    world_.Pass(1550);
  };
  for (Server& server : world_.servers) server.Kill(true);
  for (Server& server : world_.servers) server.Start();
  world_.Pass(500);
  for (int round = 0; round < 6; ++round) stall();
  Server& last = Leader();
  EXPECT_EQ(world_.log.find("NO quorum"), std::string::npos);
  for (Server& server : world_.servers) {
    if (&server != &last) server.Kill(true);
  }
  EXPECT_TRUE(world_.Await([&] { return world_.log.find("NO quorum") != std::string::npos; }));
}

TEST_F(Scenario, AMirrorDoesNotWaitForItsRetryAfterAStepDown) {
  Create();
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.CREATE.M", R"({"name":"M","mirror":{"name":"S"}})")
                  .Has("did_create"));
  for (uint64_t count = 1; count <= 8; ++count) {
    world_.Pass(100);
    world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S");
    world_.Pass(100);
    Publish("a");
    world_.Pass(50);
    ASSERT_EQ(world_.Ask("$JS.API.STREAM.INFO.M").Number("messages"), count);
  }
}

TEST_F(Scenario, ARestartedFollowerKnowsRecentIdsBeforeItLeads) {
  Create();
  const auto publish = [&](int id) {
    return world_.Ask("s.a", "x", "NATS/1.0\r\nNats-Msg-Id: " + std::to_string(id) + "\r\n\r\n");
  };
  for (int id = 1; id <= 30; ++id) publish(id);
  Server& follower = Follower();
  Stop(follower);
  for (int id = 31; id <= 40; ++id) publish(id);
  ASSERT_TRUE(world_.StartAll() && BecomeEqual());
  EXPECT_EQ(follower.Find("S")->ids.known_from(), 0);
  world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
             R"({"placement":{"preferred":")" + follower.name + "\"}}");
  ASSERT_TRUE(world_.Await([&] { return world_.LeaderOf("S") == &follower; }));
  for (int id = 1; id <= 40; ++id) EXPECT_EQ(publish(id).Number("seq"), id);
  world_.Pass(120'000);
  EXPECT_EQ(publish(1).Number("seq"), 41);
}

}  // namespace
}  // namespace martlet::jetstream
