// The monitoring port: its bounds, and the patience that it has with its peers.
#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "controlled_server.h"

namespace martlet::control {
namespace {

using io::FakePeer;

constexpr char kOk[] = "HTTP/1.1 200 OK\r\n";
constexpr char kBusy[] = "HTTP/1.1 503 ";

class MonitorPortTest : public testing::Test {
 protected:
  static Options WithMonitor() {
    Options options;
    options.http_port = -1;
    return options;
  }
  FakePeer& Open(const std::string& text = {}) {
    FakePeer& peer = server.kernel.Connect(server.monitor_fd);
    if (!text.empty()) peer.Send(text);
    server.kernel.Settle();
    return peer;
  }
  static std::string Get(const std::string& path) {
    return "GET " + path + " HTTP/1.1\r\nHost: h\r\n\r\n";
  }

  ControlledServer server{2, WithMonitor()};
};

TEST_F(MonitorPortTest, OfSixtyFourThatAskNothingTheOldestMakesRoom) {
  std::vector<FakePeer*> idle;
  for (size_t i = 0; i < MonitorPort::kConnectionsMax; ++i) {
    idle.push_back(&Open());
    server.kernel.Advance(1);
  }
  idle[0]->Send(Get("/"));  // so the second one has waited longest
  server.kernel.Advance(1);
  EXPECT_TRUE(idle[0]->Take().starts_with(kOk));
  FakePeer& newcomer = Open(Get("/varz"));
  EXPECT_TRUE(newcomer.Take().starts_with(kOk));
  for (size_t i = 0; i < idle.size(); ++i) EXPECT_EQ(idle[i]->sees_close(), i == 1) << i;
}

TEST_F(MonitorPortTest, WhereNoneIsIdleTheSlowestReaderMakesRoom) {
  server.kernel.Hold(0, true);  // its shard does not answer
  std::vector<FakePeer*> asking;
  for (size_t i = 0; i < Inquiries::kInquiriesMax; ++i) asking.push_back(&Open(Get("/connz")));
  FakePeer& one_more = Open(Get("/connz"));
  EXPECT_TRUE(one_more.Take().starts_with(kBusy));
  std::vector<FakePeer*> sending;
  while (asking.size() + sending.size() + 1 < MonitorPort::kConnectionsMax) {
    FakePeer& peer = server.kernel.Connect(server.monitor_fd);
    peer.SetRoom(0);
    peer.Send(Get("/varz"));
    server.kernel.Advance(1);
    sending.push_back(&peer);
  }
  one_more.SetRoom(0);
  one_more.Send(Get("/varz"));
  server.kernel.Settle();
  FakePeer& newcomer = Open(Get("/healthz"));
  EXPECT_TRUE(newcomer.Take().starts_with(kOk));
  EXPECT_EQ(std::ranges::count_if(sending, &FakePeer::sees_close) + one_more.sees_close(), 1);

  server.kernel.Hold(0, false);
  server.kernel.Advance(Inquiries::kInquiriesMax);
  for (FakePeer* peer : asking) EXPECT_TRUE(peer->Take().starts_with(kOk));
}

TEST_F(MonitorPortTest, AHeadHasFiveSecondsHoweverItIsCut) {
  FakePeer& slow = Open("GET /varz HTTP/1.1\r\nHost:");
  for (int half = 0; half < 9; ++half) {
    server.kernel.Advance(500);
    slow.Send(" ");
  }
  server.kernel.Advance(499);
  EXPECT_FALSE(slow.sees_end());
  server.kernel.Advance(1);
  EXPECT_TRUE(slow.sees_close());
}

TEST_F(MonitorPortTest, WhoAsksNothingStaysForAMinute) {
  FakePeer& idle = Open(Get("/"));
  EXPECT_TRUE(idle.Take().starts_with(kOk));
  server.kernel.Advance(MonitorConnection::kIdleMs - 1);
  EXPECT_FALSE(idle.sees_end());
  server.kernel.Advance(1);
  EXPECT_TRUE(idle.sees_close());
}

TEST_F(MonitorPortTest, AnAnswerThatNobodyTakesIsGivenUpAfterTenSeconds) {
  FakePeer& stuck = server.kernel.Connect(server.monitor_fd);
  stuck.SetRoom(100);
  stuck.Send(Get("/varz"));
  server.kernel.Advance(9999);
  EXPECT_FALSE(stuck.sees_end());
  server.kernel.Advance(1);
  EXPECT_TRUE(stuck.sees_close());
  EXPECT_EQ(stuck.Take().size(), 100u);
}

TEST_F(MonitorPortTest, PiecesOfAnAnswerAreAMillisecondApart) {
  for (int i = 0; i < 1100; ++i) server.kernel.Connect(server.listen_fd);
  server.kernel.Settle();
  FakePeer& asking = Open(Get("/connz?limit=2000"));
  // Each shard has 550 clients, which are three pieces; the first of a shard follows at once.
  for (int ms = 0; ms < 4; ++ms) {
    EXPECT_EQ(asking.Take(), "") << ms;
    server.kernel.Advance(1);
  }
  const std::string answer = asking.Take();
  EXPECT_TRUE(answer.starts_with(kOk));
  EXPECT_NE(answer.find("\"total\": 1100"), answer.npos);
}

TEST_F(MonitorPortTest, AcceptsAgainAfterFiveMillisecondsAndTwiceAsLongEachTime) {
  FakePeer& asking = server.kernel.Connect(server.monitor_fd);
  asking.Send(Get("/varz"));
  server.kernel.FailAccepts(EMFILE, 4);
  server.kernel.Advance(5 + 10 + 20 + 39);
  EXPECT_EQ(asking.Take(), "");
  server.kernel.Advance(1);
  EXPECT_TRUE(asking.Take().starts_with(kOk));
}

// Closing with input unread would take the answer with it.
TEST_F(MonitorPortTest, WhoSendsTooMuchBehindItsRequestCanStillReadTheAnswer) {
  FakePeer& eager = server.kernel.Connect(server.monitor_fd);
  eager.SetRoom(0);
  eager.Send("GET /varz HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  server.kernel.Settle();
  // Its input is cut off in the turn in which the answer has gone.
  eager.Send(std::string(70'000, 'x'));
  eager.SetRoom(SIZE_MAX);
  server.kernel.Turn(server.control);
  eager.Send("more");
  server.kernel.Settle();
  EXPECT_TRUE(eager.Take().starts_with(kOk));
  EXPECT_TRUE(eager.sees_end());
  EXPECT_FALSE(eager.sees_close());
  EXPECT_EQ(eager.unread(), 0u);
  server.kernel.Advance(500);
  EXPECT_TRUE(eager.sees_close());
}

TEST_F(MonitorPortTest, OneThatAsksAndIsGoneHoldsUpNobody) {
  server.kernel.Hold(0, true);
  FakePeer& gone = Open(Get("/connz"));
  FakePeer& stays = Open(Get("/connz"));
  gone.Break(ECONNRESET);
  server.kernel.Settle();
  EXPECT_TRUE(gone.sees_close());
  server.kernel.Hold(0, false);
  server.kernel.Advance(5);
  EXPECT_TRUE(stays.Take().starts_with(kOk));
}

}  // namespace
}  // namespace martlet::control
