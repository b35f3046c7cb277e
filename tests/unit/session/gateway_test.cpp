// Gateways: what one cluster tells another, and which messages cross.
#include "gateway.h"

#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "route.h"
#include "session/gateway/cluster_interest.h"
#include "subject/ack_mark.h"
#include "subject/move_mark.h"

namespace martlet::session {
namespace {

constexpr gateway::StreamTerms kOwnStreams = {.shares_plain = false, .has_domain = true};

std::string PrefixOf(std::string_view cluster, std::string_view server) {
  return "_GR_." + ReplyRouter::HashOf(cluster) + "." + ReplyRouter::HashOf(server) + ".";
}

// Without the commands in front of an account.
std::string InterestIn(std::string text) {
  for (size_t at; (at = text.find("INFO ")) != text.npos;)
    text.erase(at, text.find('\n', at) + 1 - at);
  return text;
}

class GatewayTest : public testing::Test, public GatewayWorld {};

TEST_F(GatewayTest, TheHashOfANameIsThatOfTheReference) {
  EXPECT_EQ(ReplyRouter::HashOf("A"), "NUmM6c");
}

TEST_F(GatewayTest, OnlyTheFirstAndTheLastOfAClusterAreAnnounced) {
  Client& client = world().Connect(1);
  Feed(client, "SUB old 1\r\n");
  Gateway& link = Inbound("B");
  const std::string first = link.Take();
  EXPECT_LT(first.find(R"("gateway_cmd":3,"gateway_cmd_payload":"JEc=")"), first.find("RS+"));
  EXPECT_EQ(InterestIn(first), "RS+ $G old\r\n");

  Route route(world().context(0), 50);
  route.session.Register(Unpooled());
  Feed(route, "RS+ $G jobs w 5\r\nRS+ $G old\r\n");
  Feed(client, "SUB jobs w 2\r\nUNSUB 1\r\n");
  EXPECT_EQ(link.Take(), "RS+ $G jobs w 1\r\n");
  Feed(route, "RS- $G jobs w\r\nRS- $G old\r\n");
  EXPECT_EQ(link.Take(), "RS- $G old\r\n");
}

TEST_F(GatewayTest, NothingOfOneClusterGoesOnToAThird) {
  Gateway& from_b = Inbound("B");
  Gateway& to_c = Outbound("C");
  Route route(world().context(0), 50);
  route.session.Register(Unpooled());
  Feed(to_c, "RS+ $G a\r\nRS+ $G a w 1\r\n");
  EXPECT_EQ(from_b.Take() + route.Take(), "");
  Feed(from_b, "RMSG $G a | w 1\r\nx\r\n");
  Feed(route, "RMSG $G a | w 1\r\nx\r\n");
  EXPECT_EQ(to_c.Take(), "");
}

TEST_F(GatewayTest, AGroupTakesTheOwnClusterAndThenTheNearest) {
  Gateway& far = Outbound("B");
  Gateway& near = Outbound("C");
  world().Advance(1300);
  Feed(near, "PONG\r\nRS+ $G a w 1\r\n");
  world().Advance(300);
  Feed(far, "PONG\r\nRS+ $G a w 1\r\n");
  ASSERT_EQ(near.Take() + far.Take(), "PING\r\nPING\r\n");
  Client& client = world().Connect(0);
  const std::string three = "PUB a 1\r\nx\r\nPUB a 1\r\nx\r\nPUB a 1\r\nx\r\n";
  const std::string crossed = "RMSG $G a | w 1\r\nx\r\n";
  Feed(client, three);
  EXPECT_EQ(near.Take(), crossed + crossed + crossed);
  EXPECT_EQ(far.Take(), "");
  Feed(near, "RS- $G a w\r\n");
  Feed(client, three);
  EXPECT_EQ(far.Take(), crossed + crossed + crossed);
  Feed(client, "SUB a w 1\r\n" + three);
  EXPECT_EQ(near.Take() + far.Take(), "");
}

TEST_F(GatewayTest, ThePongAfterTheMarkOfAMoveFollowsWhatOtherShardsHaveMatched) {
  Gateway& link = Outbound("B");
  Feed(link, "RS+ $G a\r\n");
  world().Connect(0).Feed("PUB a 1\r\nx\r\n");
  const std::string mark =
      subject::MoveGroupOf(subject::MoveRank::kTarget, subject::MoveTagOf("$G", "S", "C", 1));
  link.Feed("PING\r\nRS+ $G a " + mark + " 1\r\nPING\r\nPING\r\n");
  world().Turn(1);
  EXPECT_EQ(link.Take(), "PONG\r\n");
  Settle();
  EXPECT_EQ(link.Take(), "RMSG $G a 1\r\nx\r\nPONG\r\nPONG\r\n");
  link.Feed("PING\r\n");
  EXPECT_EQ(link.Take(), "PONG\r\n");
}

TEST_F(GatewayTest, OnlyAYoungInboxGetsThePrefix) {
  Gateway& link = Outbound("B");
  Feed(link, "RS+ $G svc\r\n");
  Client& client = world().Connect(0);
  Feed(client, "SUB in.box.* 1\r\nPUB svc in.box.1 0\r\n\r\nPUB svc other 0\r\n\r\n");
  const std::string prefixed = PrefixOf("A", "NTEST") + "in.box.1";
  EXPECT_EQ(link.Take(), "RMSG $G svc " + prefixed + " 0\r\n\r\nRMSG $G svc other 0\r\n\r\n");
  Feed(Inbound("B"), "RMSG $G " + prefixed + " 1\r\nx\r\n");
  EXPECT_EQ(client.Take(), "MSG in.box.1 1 1\r\nx\r\n");
  world().Advance(2100);
  Feed(client, "PUB svc in.box.2 0\r\n\r\n");
  EXPECT_EQ(link.Take(), "PING\r\nRMSG $G svc in.box.2 0\r\n\r\n");
}

TEST_F(GatewayTest, AResponseHasThePrefixForTwoSeconds) {
  Gateway& out = Outbound("B");
  Client& service = world().Connect(1);
  Route route(world().context(1), 50);
  route.session.Register(Unpooled());
  Feed(service, "SUB svc 1\r\n");
  Feed(route, "RS+ $G svc\r\n");
  route.Take();
  const std::string prefixed = PrefixOf("B", "NB") + "in.box.1";
  Feed(Inbound("B"), "RMSG $G svc " + prefixed + " 0\r\n\r\n");
  EXPECT_EQ(service.Take(), "MSG svc 1 in.box.1 0\r\n\r\n");
  EXPECT_EQ(route.Take(), "RMSG $G svc " + prefixed + " 0\r\n\r\n");

  Feed(out, "RS+ $G in.>\r\n");
  Feed(service, "PUB in.box.1 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "RMSG $G " + prefixed + " 0\r\n\r\n");
  Feed(out, "RS+ $G in.box.*\r\n");
  world().Advance(2100);
  Feed(service, "PUB in.box.1 0\r\n\r\n");
  EXPECT_THAT(out.Take(), testing::EndsWith("RMSG $G in.box.1 0\r\n\r\n"));
}

TEST_F(GatewayTest, AResponseDoesNotRelyOnTheInterestOfTheCallersPreviousConnection) {
  Gateway& out = Outbound("B");
  Client& service = world().Connect(1);
  Feed(service, "SUB svc 1\r\n");
  Feed(out, "RS+ $G in.box.*\r\n");
  const std::string prefixed = PrefixOf("B", "NB") + "in.box.1";
  Feed(Inbound("B"), "RMSG $G svc " + prefixed + " 0\r\n\r\n");
  // The other end of the link may have dropped that interest already.
  Feed(service, "PUB in.box.1 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "RMSG $G " + prefixed + " 0\r\n\r\n");
  Feed(out, "RS- $G in.box.*\r\n");
  Feed(service, "PUB in.box.1 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "RMSG $G " + prefixed + " 0\r\n\r\n");
}

TEST_F(GatewayTest, AResponseForAnotherServerTakesItsRouteWithoutInterest) {
  Route route(world().context(1), 50);
  RouteRole role = Unpooled();
  role.peer_id = "NPEER";
  route.session.Register(role);
  Gateway& link = Inbound("B");
  const std::string line = "RMSG $G " + PrefixOf("A", "NPEER") + "in 0\r\n\r\n";
  Feed(link, line + "RMSG $G " + PrefixOf("C", "NPEER") + "in 0\r\n\r\n");
  EXPECT_EQ(route.Take(), line);
}

TEST_F(GatewayTest, TheJetStreamOfANatsServerIsReachedOnlyByItsClustersName) {
  Gateway& out = Outbound("B", kOwnStreams);
  Feed(out, "RS+ $G $JS.ACK.S.c.*.*.*.*.*\r\nRS+ $G $JS.API.CONSUMER.MSG.NEXT.S.c\r\n");
  Client& client = world().Connect(0);
  Feed(client, "SUB in 1\r\n");
  Feed(Inbound("B", kOwnStreams), "RMSG $G in $JS.ACK.S.c.1.2.3.4.5@s 0\r\n\r\n");
  std::string marked;
  subject::AppendMarkedAck({.rest = "S.c.1.2.3.4.5"}, subject::AckMarkOfDomain("B"), marked);
  EXPECT_EQ(client.Take(), "MSG s 1 " + marked + " 0\r\n\r\n");
  Gateway& namesake = Outbound("C");
  Feed(namesake, "RS+ $G $JS.ACK.S.c.*.*.*.*.*\r\n");
  Feed(client, "PUB " + marked + " 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "RMSG $G $JS.ACK.S.c.1.2.3.4.5 0\r\n\r\n");
  EXPECT_EQ(namesake.Take(), "");
  Feed(client, "PUB $JS.ACK.S.c.9.9.9.9.9 0\r\n\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.c 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "");
  Feed(client,
       "PUB $JS.ACK.B._.S.c.1.2.3.4.5 0\r\n\r\nPUB $JS.B.API.CONSUMER.MSG.NEXT.S.c 0\r\n\r\n");
  EXPECT_EQ(
      out.Take(),
      "RMSG $G $JS.ACK.S.c.1.2.3.4.5 0\r\n\r\nRMSG $G $JS.API.CONSUMER.MSG.NEXT.S.c 0\r\n\r\n");
}

TEST_F(GatewayTest, AnAckKeepsTheLongFormForRoutesAndBesideANamesakeOnANatsServer) {
  Route route(world().context(0), 50);
  route.session.Register(Unpooled());
  Client& client = world().Connect(0);
  Feed(client, "SUB in 1\r\n");
  Feed(route, "RS+ $G in\r\n");
  route.Take();
  Gateway& link = Inbound("B");
  const std::string line = "RMSG $G in $JS.ACK.B._.S.c.1.2.3.4.0@s 0\r\n\r\n";
  Feed(link, line);
  EXPECT_EQ(route.Take(), line);
  EXPECT_TRUE(client.Take().starts_with("MSG s 1 $JS.ACK.S.c.0"));
  Feed(route, "RS+ $G $JS.ACK.S.c.*.*.*.*.*\r\n");
  Feed(link, line);
  EXPECT_EQ(client.Take(), "MSG s 1 $JS.ACK.B._.S.c.1.2.3.4.0 0\r\n\r\n");
}

TEST(AckMark, NumbersThatClientsCompareAsTextGetNoZeros) {
  for (int name = 0; name < 100; ++name) {
    std::string marked;
    subject::AppendMarkedAck({.rest = "S.c.1.2.3.4.0"},
                             subject::AckMarkOfDomain(std::to_string(name)), marked);
    EXPECT_TRUE(marked.find("2.3.") != marked.npos && marked.ends_with("4.0")) << marked;
  }
}

TEST_F(GatewayTest, ClustersWithTheSameMarkGetOthers) {
  int twin = 0;
  while (subject::AckMarkOfDomain(std::to_string(twin)) != subject::AckMarkOfDomain("B")) ++twin;
  Gateway& out = Outbound("B");
  Gateway& other = Outbound(std::to_string(twin));
  for (Gateway* const link : {&out, &other}) Feed(*link, "RS+ $G $JS.ACK.S.c.*.*.*.*.*\r\n");
  Client& client = world().Connect(0);
  Feed(client, "SUB in 1\r\n");
  Feed(Inbound("B"), "RMSG $G in $JS.ACK.B._.S.c.1.2.3.4.0@s 0\r\n\r\n");
  std::string marked;
  std::string shared;
  subject::AppendMarkedAck({.rest = "S.c.1.2.3.4.0"}, subject::AckMarkOfDomain("B", 1), marked);
  subject::AppendMarkedAck({.rest = "S.c.1.2.3.4.0"}, subject::AckMarkOfDomain("B"), shared);
  EXPECT_EQ(client.Take(), "MSG s 1 " + marked + " 0\r\n\r\n");
  Feed(client, "PUB " + marked + " 0\r\n\r\nPUB " + shared + " 0\r\n\r\n");
  EXPECT_EQ(out.Take(), "RMSG $G $JS.ACK.S.c.1.2.3.4.0 0\r\n\r\n");
  EXPECT_EQ(other.Take(), "");
}

TEST(AckMark, NoTwoOfManyClustersShareOne) {
  std::vector<std::string> names(256);
  for (size_t i = 0; i < names.size(); ++i) names[i] = "region-" + std::to_string(i);
  std::set<subject::AckMark> first;
  std::set<subject::AckMark> chosen;
  for (const std::string& name : names) {
    first.insert(subject::AckMarkOfDomain(name));
    chosen.insert(subject::AckMarkAmong(name, names));
  }
  EXPECT_LT(first.size(), names.size());
  EXPECT_EQ(chosen.size(), names.size());
}

TEST(IncomingMoves, AMessageWithoutATagIsForTheSourceUntilThePongAfterTheMark) {
  const std::string source = subject::MoveTagOf("A", "S", "east", 0);
  const std::string target = subject::MoveTagOf("A", "S", "west", 1);
  IncomingMoves moves;
  std::string buffer;
  const auto trail_of = [&](std::string_view subject, std::string_view trail) {
    Message message = {.subject = subject};
    delivery::SetTrail(message, trail, buffer);
    moves.Tag(message);
    return std::string(message.trail());
  };
  moves.Begin(subject::kGlobalAccount, "s.*", source);
  EXPECT_EQ(trail_of("s.1", ""), source);
  EXPECT_EQ(trail_of("s.1", target), target);
  EXPECT_EQ(trail_of("t.1", ""), "");
  moves.OnPong(4);
  moves.End(subject::kGlobalAccount, "s.*", source, 6);
  moves.OnPong(5);
  EXPECT_EQ(trail_of("s.1", ""), source);
  moves.OnPong(6);
  EXPECT_TRUE(moves.empty());
}

TEST(ClusterInterest, ANewLinkHearsTheMarkOfAMoveBeforeTheSubscription) {
  struct Link final : ClusterInterest::Listener {
    void Tell(const ClusterInterest::Wanted& wanted, bool /*on*/) override {
      heard.append(wanted.subject).append(" ").append(wanted.queue.substr(0, 8)).append(",");
    }
    std::string heard;
  } link;
  ClusterInterest interest;
  const std::string mark =
      subject::MoveGroupOf(subject::MoveRank::kTarget, subject::MoveTagOf("A", "S", "west", 1));
  for (const std::string& queue : {std::string(), std::string("!"), mark, std::string("q")})
    interest.Set(1, {.subject = "s", .queue = queue}, true);
  interest.Add(link);
  interest.Continue(link, 1);
  EXPECT_EQ(link.heard, "s $JS.MOVE,s ,s !,");
  interest.Continue(link, 1);
  EXPECT_EQ(link.heard, "s $JS.MOVE,s ,s !,s q,");
}

TEST(AckMark, ASideOfALinkIsNeverTakenForACluster) {
  for (int number = 0; number < 1000; ++number) {
    const std::string name = std::to_string(number);
    EXPECT_TRUE(subject::IsMarkOfCluster(subject::AckMarkOfDomain(name)));
    EXPECT_FALSE(subject::IsMarkOfCluster(subject::AckMarkOfSide(name)));
    std::string marked;
    subject::AppendMarkedAck({.rest = "S.c.1.2.3.4.5"}, subject::AckMarkOfSide(name), marked);
    EXPECT_TRUE(marked.starts_with("$JS.ACK.S.c.0") && marked.find(".3.") != marked.npos &&
                marked.ends_with(".5"));
  }
}

TEST(AckMark, ItChangesNoNumber) {
  constexpr subject::AckMark kMark = 1U | 3U << 5U | 1U << 10U | 2U << 20U;
  std::string marked, plain;
  subject::AppendMarkedAck({.rest = "0S.0.1.0.30.4.0"}, kMark, marked);
  EXPECT_EQ(marked, "$JS.ACK.0S.0.01.0000.030.4.000");
  EXPECT_EQ(subject::AckMarkOf(marked), kMark);
  subject::AppendMarkedAck({.rest = std::string_view(marked).substr(8)}, 0, plain);
  EXPECT_EQ(plain, "$JS.ACK.0S.0.1.0.30.4.0");
  EXPECT_EQ(subject::AckMarkOf(plain), 0U);
}

TEST_F(GatewayTest, ANatsServerReachesThisJetStreamOnlyByTheClustersName) {
  Client& streams = world().Connect(1);
  Feed(streams, "SUB $JS.API.* 1\r\n");
  Gateway& link = Inbound("B", kOwnStreams);
  EXPECT_EQ(InterestIn(link.Take()), "RS+ $G $JS.A.API.>\r\nRS+ $G $JS.ACK.A._.*.*.*.*.*.*.*\r\n");
  Feed(link, "RMSG $G $JS.API.INFO 1\r\nb\r\nRMSG $G $JS.A.API.INFO 1\r\na\r\n");
  EXPECT_EQ(streams.Take(), "MSG $JS.API.INFO 1 1\r\na\r\n");
  link.session.SetStreamTerms({});
  EXPECT_EQ(link.Take(),
            "RS- $G $JS.A.API.>\r\nRS- $G $JS.ACK.A._.*.*.*.*.*.*.*\r\nRS+ $G $JS.API.*\r\n");
}

TEST_F(GatewayTest, MessagesForThisJetStreamWaitForInterestThatIsOnItsWay) {
  Gateway& link = Inbound("B", kOwnStreams);
  Feed(link,
       "RMSG $G $JS.A.API.$KV.b.k 1\r\n1\r\nRMSG $G $JS.ACK.A._.S.c.1.2.3.4.5 0\r\n\r\n"
       "HMSG $G $JS.A.API.CONSUMER.MSG.NEXT.S.c in 12 13\r\nNATS/1.0\r\n\r\n1\r\n");
  world().Advance(100);
  Client& streams = world().Connect(1);
  Feed(streams, "SUB $KV.b.> 1\r\nSUB $JS.API.CONSUMER.MSG.NEXT.S.c 2\r\nSUB $JS.ACK.> 3\r\n");
  Feed(link, "RMSG $G $JS.A.API.$KV.b.k 1\r\n2\r\n");
  world().Advance(10);
  EXPECT_EQ(streams.Take(),
            "MSG $KV.b.k 1 1\r\n1\r\nMSG $JS.API.CONSUMER.MSG.NEXT.S.c 2 in 1\r\n1\r\n"
            "MSG $KV.b.k 1 1\r\n2\r\n");
}

TEST_F(GatewayTest, APlainPullFromAClusterWithoutJetStreamWaitsToo) {
  Feed(Inbound("B", {.shares_plain = true, .has_domain = true}),
       "RMSG $G $JS.API.CONSUMER.MSG.NEXT.S.c in 1\r\n1\r\n");
  world().Advance(100);
  Client& streams = world().Connect(1);
  Feed(streams, "SUB $JS.API.CONSUMER.MSG.NEXT.S.c 2\r\n");
  world().Advance(10);
  EXPECT_EQ(streams.Take(), "MSG $JS.API.CONSUMER.MSG.NEXT.S.c 2 in 1\r\n1\r\n");
}

TEST_F(GatewayTest, ARequestHasNoRespondersAfterItsWaitOrWithoutRoom) {
  Gateway& out = Outbound("B");
  Feed(out, "RS+ $G late\r\nRS+ $G surplus\r\n");
  Gateway& link = Inbound("B", kOwnStreams);
  for (size_t i = 0; i < UnmatchedMessages::kCountMax; ++i)
    Feed(link, "RMSG $G $JS.A.API.CONSUMER.MSG.NEXT.S.c late 0\r\n\r\n");
  Feed(link, "RMSG $G $JS.A.API.CONSUMER.MSG.NEXT.S.c surplus 0\r\n\r\n");
  world().Advance(490);
  EXPECT_EQ(out.Take(), "HMSG $G surplus 16 16\r\nNATS/1.0 503\r\n\r\n\r\n");
  world().Advance(20);
  const std::string one = "HMSG $G late 16 16\r\nNATS/1.0 503\r\n\r\n\r\n";
  const std::string all = out.Take();
  EXPECT_TRUE(all.starts_with(one)) << all;
  EXPECT_EQ(all.size(), UnmatchedMessages::kCountMax * one.size());
}

TEST_F(GatewayTest, AReadFromAnotherClusterWaitsForItsInterest) {
  Gateway& out = Outbound("B");
  Client& client = world().Connect(1);
  for (const std::string prefix : {"$JS.B.API.", "$JS.API."}) {
    for (const std::string read : {"CONSUMER.MSG.NEXT.S.c", "DIRECT.GET.S"}) {
      const std::string subject = prefix + read;
      Feed(client, "PUB " + subject + " in 1\r\n1\r\n");
      world().Advance(100);
      Feed(out, "RS+ $G $JS.API." + read + "\r\n");
      world().Advance(10);
      EXPECT_THAT(out.Take(), testing::EndsWith(read + " in 1\r\n1\r\n"));
      Feed(out, "RS- $G $JS.API." + read + "\r\n");
    }
  }
}

TEST_F(GatewayTest, OnlyAReadFromALinkedClusterHasNoRespondersLate) {
  Outbound("B");
  Client& client = world().Connect(1, R"("headers":true,"no_responders":true)");
  Feed(client, "SUB in 1\r\n");
  for (const std::string subject : {"$JS.C.API.DIRECT.GET.S", "$JS.B.API.$KV.b.k", "service"}) {
    Feed(client, "PUB " + subject + " in 0\r\n\r\n");
    EXPECT_THAT(client.Take(), testing::HasSubstr(" 503")) << subject;
  }
  Feed(client, "PUB $JS.B.API.DIRECT.GET.S in 0\r\n\r\n");
  world().Advance(490);
  EXPECT_EQ(client.Take(), "");
  world().Advance(20);
  EXPECT_THAT(client.Take(), testing::HasSubstr(" 503"));
}

TEST_F(GatewayTest, TheWrongDirectionClosesTheLink) {
  Gateway& in = Inbound("B");
  Gateway& out = Outbound("B");
  Feed(in, "RS+ $G a\r\n");
  Feed(out, "RMSG $G a 0\r\n\r\n");
  EXPECT_TRUE(in.session.closing());
  EXPECT_TRUE(out.session.closing());
}

class GatewayPressure : public testing::Test, public GatewayWorld {
 protected:
  static constexpr size_t kLimit = 10 << 20;
  GatewayPressure() : GatewayWorld(Limited()) { Feed(link, "RS+ $G a\r\n"); }
  static Options Limited() {
    Options options;
    options.max_pending_bytes = kLimit;
    return options;
  }
  void Publish() { Feed(client, "PUB a 500000\r\n" + std::string(500000, 'x') + "\r\n"); }

  Gateway& link = Outbound("B");
  Client& client = world().Connect(0);
};

TEST_F(GatewayPressure, ASlowRegionIsClosedAndHoldsNobody) {
  for (int i = 0; i < 30 && !link.session.closing(); ++i) {
    Publish();
    ASSERT_FALSE(client.session.paused());
    link.Take(1000);
    world().Advance(20);
  }
  EXPECT_EQ(link.session.close_reason(), CloseReason::kSlowConsumerPendingBytes);
}

TEST_F(GatewayPressure, ABurstWaitsForAFastRegionUntilThatStops) {
  for (int i = 0; i < 30 && !client.session.paused(); ++i) {
    Publish();
    link.Take(100000);
    world().Advance(5);
  }
  EXPECT_TRUE(client.session.paused());
  world().Advance(1000);
  EXPECT_FALSE(client.session.paused());
  EXPECT_FALSE(link.session.closing());
}

TEST_F(GatewayPressure, AnUntriedLinkThatOnlyFillsItsBuffersHoldsNobody) {
  for (int i = 0; i < 40 && !link.session.closing(); ++i) {
    Publish();
    ASSERT_FALSE(client.session.paused());
    if (i < 8) link.Take(400000);
    world().Advance(4);
  }
  EXPECT_EQ(link.session.close_reason(), CloseReason::kSlowConsumerPendingBytes);
}

TEST_F(GatewayPressure, ABurstWaitsUntilAnUntriedLinkHasHadItsChance) {
  for (int i = 0; i < 30 && !client.session.paused(); ++i) Publish();
  world().Advance(40);
  link.Take(1000);
  EXPECT_TRUE(client.session.paused());
  world().Advance(20);
  EXPECT_FALSE(client.session.paused());
  EXPECT_FALSE(link.session.closing());
}

TEST_F(GatewayPressure, AnyFlowWaitsAMomentForALinkThatHasCarriedMuch) {
  for (int i = 0; i < 20; ++i) {
    Publish();
    link.Take();
  }
  for (int i = 0; i < 12 && !client.session.paused(); ++i) {
    Publish();
    world().Advance(2);
  }
  EXPECT_TRUE(client.session.paused());
}

TEST_F(GatewayPressure, TheBuffersOfTheNextLinkToASlowRegionHoldNobody) {
  link.session.Close(CloseReason::kSlowConsumerPendingBytes);
  Settle();
  Gateway& next = Outbound("B");
  Feed(next, "RS+ $G a\r\n");
  for (int i = 0; i < 40 && !next.session.closing(); ++i) {
    Publish();
    ASSERT_FALSE(client.session.paused());
    if (i < 8) next.Take();
  }
  EXPECT_TRUE(next.session.closing());
}

TEST(GatewayRequests, ThoseOnTheirWayFromAnotherShardDoNotCloseTheLink) {
  constexpr size_t kCount = 30;
  constexpr size_t kBytes = 100'000;
  Options options;
  options.max_pending_bytes = 1 << 20;
  struct Servers : GatewayWorld {
    explicit Servers(const Options& limited) : GatewayWorld(limited) { Feed(link, "RS+ $G a\r\n"); }
    void PublishAtOnce(const std::string& operation) {
      Client& client = world().Connect(0);
      for (size_t i = 0; i < kCount; ++i) client.Feed(operation);
      Settle();
    }
    Gateway& link = Outbound("B");
  };
  const std::string rest = std::to_string(kBytes) + "\r\n" + std::string(kBytes, 'x') + "\r\n";
  Servers with_replies(options);
  with_replies.PublishAtOnce("PUB a in " + rest);
  EXPECT_FALSE(with_replies.link.session.closing());
  EXPECT_GT(with_replies.link.session.pending_bytes(), kCount * kBytes);
  Servers without(options);
  without.PublishAtOnce("PUB a " + rest);
  EXPECT_TRUE(without.link.session.closing());
}

struct Hearer final : ClusterInterest::Listener {
  void Tell(const ClusterInterest::Wanted& wanted, bool on) override {
    const std::string name(wanted.subject);
    EXPECT_TRUE(on ? known.insert(name).second : known.erase(name) == 1) << name;
  }
  std::set<std::string> known;
};

TEST(ClusterInterestTest, ANewcomerEndsWithWhatIsWantedWhateverChangesMeanwhile) {
  base::Random random(FreshSeed(1));
  for (int round = 0; round < 50; ++round) {
    ClusterInterest table;
    std::set<std::pair<std::string, uint64_t>> held;
    Hearer hearer;
    for (int step = 0; step < 400; ++step) {
      const std::pair one(std::to_string(random.Below(40)), uint64_t{random.Below(3)});
      const bool on = random.Below(3) == 0;
      table.Set(one.second, {0, one.first, {}}, on);
      on ? (void)held.insert(one) : (void)held.erase(one);
      if (step == 100) table.Add(hearer);
      if (step > 100 && step % 8 == 0) table.Continue(hearer, 2);
    }
    std::set<std::string> wanted;
    for (const auto& [name, holder] : held) wanted.insert(name);
    ASSERT_TRUE(hearer.knows_all());
    EXPECT_EQ(hearer.known, wanted);
  }
}

}  // namespace
}  // namespace martlet::session
