// A publisher's messages reach each queue member in order, however members come and go.
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "world.h"

namespace martlet::session {
namespace {

// Numbered messages from shard 0. Only shards 0 and 1 can have the steady member.
class QueueChurn {
 public:
  QueueChurn(uint64_t seed, bool breaks)
      : random_(seed), breaks_(breaks), world_(4, Users(), 1 << 14) {
    publisher_ = &Connect(0, "all");
    members_.push_back(&Connect(random_.Below(2), "all"));
    members_[0]->Feed("SUB * q 1\r\n");
  }

  void Step() {
    const uint32_t action = random_.Below(10);
    if (action < 3) return Publish();
    if (action < 4) return Join();
    if (action < 7) return Leave();
    world_.Turn(random_.Below(4));
  }

  void Check() {
    world_.Settle();
    std::set<int> seen;
    for (Client* member : members_) {
      EXPECT_TRUE(member->session.closing() || !member->session.paused());
      std::istringstream lines(member->Take());
      int last = 0;
      for (std::string head, body; std::getline(lines, head) && std::getline(lines, body);) {
        const int number = std::stoi(body);
        ASSERT_GT(number, std::exchange(last, number));
        ASSERT_TRUE(seen.insert(number).second);
      }
    }
    const uint64_t lost = breaks_ ? world_.stats(0).lost_interest.Get() : 0;
    EXPECT_EQ(seen.size() + lost, published_);
  }

 private:
  static Options Users() {
    Options options;
    for (const char* name : {"all", "some"}) {
      UserOptions& user = options.access.users.emplace_back();
      user.name = name;
      user.password = "p";
    }
    options.access.users.back().permissions.subscribe = {true, {}, {"b"}};
    return options;
  }
  Client& Connect(unsigned shard, const std::string& user) {
    return world_.Connect(shard, R"("pass":"p","user":")" + user + "\"");
  }
  void Publish() {
    const char* const subject = random_.Below(2) == 0 ? "a" : "b";
    std::string run;
    for (uint32_t i = 1 + random_.Below(30); i > 0; --i)
      run += Pub(subject, std::to_string(++published_));
    publisher_->Feed(run);
  }
  std::string Limit() { return "UNSUB 1 " + std::to_string(1 + random_.Below(20)) + "\r\n"; }
  void Join() {
    const unsigned shard = random_.Below(4);
    members_.push_back(&Connect(shard, random_.Below(3) == 0 ? "some" : "all"));
    const std::string sub = random_.Below(2) == 0 ? "SUB * q 1\r\n" : "SUB a q 1\r\n";
    members_.back()->Feed(sub + (random_.Below(3) == 0 ? Limit() : ""));
  }
  void Leave() {
    const uint32_t number = random_.Below(static_cast<uint32_t>(members_.size()));
    if (number == 0) return;
    Client& member = *members_[number];
    if (breaks_ && random_.Below(2) == 0) return member.session.Close(CloseReason::kReadError);
    member.Feed(random_.Below(2) == 0 ? Limit() : "UNSUB 1\r\n");
  }

  base::Random random_;
  const bool breaks_;
  World world_;
  Client* publisher_;
  std::vector<Client*> members_;
  uint64_t published_ = 0;
};

TEST(QueueOrder, HoldsUnderChurnAndOnlyBrokenConnectionsLoseMessages) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    QueueChurn churn(seed, seed % 3 == 0);
    for (int step = 0; step < 200; ++step) churn.Step();
    churn.Check();
  }
}

TEST(QueueOrder, APongAfterUnsubFollowsThePicksOnTheirWay) {
  World world(2);
  Client& member = world.Connect(1);
  member.Feed("SUB a q 1\r\n");
  Client& publisher = world.Connect(0);
  publisher.Feed(Pub("a", "before"));
  member.Feed("UNSUB 1\r\nPING\r\n");
  publisher.Feed(Pub("a", "after"));
  ShardContext& context = world.context(0);
  EXPECT_FALSE(context.delivery->queue_members().IsOpen(
      context.cache.Match(subject::kGlobalAccount, "a").groups.at(0)));
  world.Settle();
  EXPECT_EQ(member.Take(), Msg("a", "1", "before") + "PONG\r\n");
}

TEST(QueueOrder, TheOnlyMemberMissesNothingWhileItsLimitChanges) {
  World world(2);
  Client& member = world.Connect(1);
  member.Feed("SUB a q 1\r\n");
  Client& publisher = world.Connect(0);
  publisher.Feed(Pub("a", "1"));
  member.Feed("UNSUB 1 3\r\n");
  publisher.Feed(Pub("a", "2"));
  world.Settle();
  publisher.Feed(Pub("a", "3") + Pub("a", "4"));
  world.Settle();
  EXPECT_EQ(member.Take(), Msg("a", "1", "1") + Msg("a", "1", "2") + Msg("a", "1", "3"));
}

TEST(QueueOrder, MembersWithLimitsShareTheMessages) {
  World world(2);
  const std::vector<Client*> members = {&world.Connect(1), &world.Connect(1), &world.Connect(1)};
  members[0]->Feed("SUB a q 1\r\nUNSUB 1 1000\r\n");
  members[1]->Feed("SUB a q 1\r\nUNSUB 1 1000\r\n");
  members[2]->Feed("SUB * q 1\r\n");
  Client& publisher = world.Connect(0);
  for (int i = 0; i < 900; ++i) publisher.Feed(Pub("a", "x"));
  world.Settle();
  for (Client* member : members) EXPECT_NEAR(Count(member->Take(), "MSG "), 300, 60);
}

TEST(QueueOrder, AnUnsubDoesNotWaitLongForJetStream) {
  World world(2);
  world.context(0).outbox.interconnect().AddStreamShard(1);
  Client& member = world.Connect(0);
  member.Feed("SUB a q 1\r\n");
  world.Connect(1).Feed(Pub("a", "x"));
  member.Feed("UNSUB 1\r\nPING\r\n");
  while (world.Turn(0)) {
  }
  EXPECT_EQ(member.Take(), "");
  base::TimerWheel& timers = world.context(0).timers;
  timers.Advance(timers.now() + PickFence::kStreamTimeoutMs + 1);
  for (int turn = 0; turn < 2; ++turn) world.Turn(0);
  EXPECT_EQ(member.Take(), "PONG\r\n");
}

}  // namespace
}  // namespace martlet::session
