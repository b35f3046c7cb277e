// What holds in whatever order the threads of a server get their turns.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fake_server.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::shard {
namespace {

using io::FakePeer;

// One client on each of two shards.
class TwoShards : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(server.placement.connections(0), 1);
    ASSERT_EQ(server.placement.connections(1), 1);
    if (!server.loop(0).receives(one)) std::swap(first, second);
  }
  Shards server{2};
  FakePeer& one = server.Connect();
  FakePeer& two = server.Connect();
  unsigned first = 0;  // the shard that has `one`
  unsigned second = 1;
};

TEST_F(TwoShards, APongMeansThatAllHaveWhatWasPublishedBeforeTheyAnswerAPing) {
  two.Send("SUB a 1\r\n");
  server.kernel.Settle();
  one.Send(Pub("a", "hello") + "PING\r\n");
  server.kernel.Turn(first);
  ASSERT_EQ(one.Take(), "PONG\r\n");
  two.Send("PING\r\n");
  server.kernel.Turn(second);
  EXPECT_EQ(two.Take(), MsgOf("a", "hello") + "PONG\r\n");
}

TEST_F(TwoShards, ASubscriptionGetsNothingThatWasPublishedBeforeIt) {
  two.Send("SUB a 1\r\n");
  server.kernel.Settle();
  one.Send(Pub("a", "before") + "PING\r\n");
  server.kernel.Turn(first);
  ASSERT_EQ(one.Take(), "PONG\r\n");
  two.Send("SUB a 2\r\nPING\r\n");
  server.kernel.Turn(second);
  EXPECT_EQ(two.Take(), MsgOf("a", "before") + "PONG\r\n");
}

TEST_F(TwoShards, AfterThePongOfASubscriptionEverythingPublishedComes) {
  two.Send("SUB a 1\r\nPING\r\n");
  server.kernel.Turn(second);
  ASSERT_EQ(two.Take(), "PONG\r\n");
  one.Send(Pub("a", "after"));
  server.kernel.Turn(first);
  server.kernel.Turn(second);
  EXPECT_EQ(two.Take(), MsgOf("a", "after"));
}

// Clients that publish to all, each other included, in pieces cut anywhere, to sockets that are
// full now and then.
class Crowd {
 public:
  Crowd(Shards& server, uint64_t seed) : server_(server), random_(seed) {
    for (int i = 0; i < 7; ++i) {
      clients_.push_back({.peer = &server.Connect("SUB a 1\r\n"), .unsent = {}, .got = {}});
    }
  }
  void Step() {
    Client& client = clients_[random_.Below(static_cast<uint32_t>(clients_.size()))];
    switch (random_.Below(5)) {
      case 0:
        for (uint32_t more = random_.Below(20); more > 0; --more) {
          const std::string text = std::to_string(&client - clients_.data()) + "." +
                                   std::to_string(client.published++) + ".";
          client.unsent += Pub("a", text + std::string(random_.Below(2) == 0 ? 0 : 600, 'x'));
        }
        return SendSome(client, random_.Below(static_cast<uint32_t>(client.unsent.size() + 1)));
      case 1:
        client.got += client.peer->Take();
        return client.peer->SetRoom(random_.Below(2) == 0 ? SIZE_MAX : random_.Below(3000));
      default:
        server_.kernel.Turn(random_.Below(server_.interconnect.shards()));
    }
  }
  /// Everybody has got all of it, in order and once.
  void Check() {
    for (Client& client : clients_) {
      client.peer->SetRoom(SIZE_MAX);
      SendSome(client, client.unsent.size());
    }
    server_.kernel.Advance(100);
    for (Client& client : clients_) {
      client.got += client.peer->Take();
      std::vector<uint32_t> next(clients_.size());
      for (size_t at = client.got.find("\r\n"); at != client.got.npos;) {
        const size_t end = client.got.find("\r\n", at + 2);
        const std::string_view text = std::string_view(client.got).substr(at + 2, end - at - 2);
        const auto from = static_cast<size_t>(text.front() - '0');
        ASSERT_TRUE(text.substr(2).starts_with(std::to_string(next[from]++) + ".")) << text;
        at = client.got.find("\r\n", end + 2);
      }
      for (size_t i = 0; i < clients_.size(); ++i) EXPECT_EQ(next[i], clients_[i].published);
    }
  }

 private:
  struct Client {
    FakePeer* peer;
    std::string unsent;
    std::string got;
    uint32_t published = 0;
  };
  static void SendSome(Client& client, size_t bytes) {
    if (bytes == 0) return;
    client.peer->Send(client.unsent.substr(0, bytes));
    client.unsent.erase(0, bytes);
  }

  Shards& server_;
  base::Random random_;
  std::vector<Client> clients_;
};

TEST(AnyOrder, OfTurnsPiecesAndFullSocketsLosesNothing) {
  for (const uint64_t seed : TestSeeds(kSanitized ? 3U : 20U)) {
    SCOPED_TRACE(seed);
    Shards server(3);
    Crowd crowd(server, seed);
    for (int step = 0; step < 500; ++step) crowd.Step();
    crowd.Check();
    if (testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace martlet::shard
