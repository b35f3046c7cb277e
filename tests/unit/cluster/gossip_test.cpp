// What servers tell each other of others: transcripts 08 to 11.
#include <algorithm>

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

using proto::CloseReason;

// 08: A is the seed.
TEST(Gossip, TheSeedTellsOfANewcomer) {
  Script a(Plain());
  AcceptFrom(a, 6, "B");
  a.Take();
  AcceptFrom(a, 7, "C");
  EXPECT_EQ(a.TakeActions(),
            (Lines{"#7 > INFO off", "#7 register ID_C all", "#6 > INFO of ID_C gossip=1",
                   "clients 127.0.0.1:21001 127.0.0.1:21002 127.0.0.1:21003"}));
  EXPECT_EQ(a.last_sent(),
            "INFO {\"server_id\":\"ID_C\",\"server_name\":\"C\",\"version\":\"2.15.1\",\"proto\":3,"
            "\"go\":\"go1.27.2\",\"host\":\"127.0.0.1\",\"port\":21103,\"headers\":true,"
            "\"max_payload\":1048576,\"ip\":\"nats-route://127.0.0.1:21103/\",\"cluster\":\"C1\","
            "\"connect_urls\":[\"127.0.0.1:21003\"],\"gossip_mode\":1}\r\n");
}

TEST(Gossip, TheToldOneDialsAndTellsNobody) {
  Settings settings = Plain();
  settings.routes = {Route("nats-route://127.0.0.1:21102")};
  Script b(settings);
  b.Start();
  b.Dialed(5);
  b.Hear(5, InfoOf("B"));
  b.Take();
  const std::string gossip = InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/","gossip_mode":1)");
  b.Hear(5, gossip);
  EXPECT_TRUE(b.proceeded(5));
  EXPECT_EQ(b.TakeActions(), Lines{"connect 127.0.0.1:21103"});
  b.Hear(5, gossip);  // again, meanwhile
  EXPECT_EQ(b.Take(), Lines{});
  b.Dialed(6);
  EXPECT_EQ(b.TakeActions(), Lines{"#6 > CONNECT"});
  b.Hear(6, InfoOf("C", R"("compression":"off")"));
  EXPECT_EQ(b.TakeActions(), (Lines{"#6 > INFO off gossip=1", "#6 register ID_C all",
                                    "clients 127.0.0.1:21001 127.0.0.1:21002 127.0.0.1:21003"}));
  b.Hear(5, gossip);  // known
  EXPECT_EQ(b.Take(), Lines{});
}

TEST(Gossip, IsIgnoredForConfiguredRoutesAndOneself) {
  Settings settings = Plain();
  settings.routes = {Route("nats-route://127.0.0.1:21103"), Route("nats-route://SEED:21102")};
  Script b(settings);
  AcceptFrom(b, 1, "D");
  b.Take();
  b.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/")"));
  b.Hear(1, InfoOf("A", R"("ip":"nats-route://127.0.0.1:21101/")"));
  b.Hear(1, InfoOf("B", R"("ip":"nats-route://seed:21102/")"));
  EXPECT_EQ(b.Take(), Lines{});
}

TEST(Gossip, CarriesOwnUserWhereOneIsWanted) {
  Settings settings = Plain();
  settings.user = "u";
  settings.password = "p";
  Script b(settings);
  b.Accept(1);
  b.Hear(1, ConnectOf("B", R"("user":"u","pass":"p")"));
  b.Hear(1, InfoOf("B"));
  b.Hear(1, InfoOf("C", R"("auth_required":true,"ip":"nats-route://127.0.0.1:21103/")"));
  b.Take();
  b.Dialed(2);
  b.Take();
  b.Hear(2, "-ERR 'Authorization Violation'");
  EXPECT_EQ(b.TakeLog().back(),
            "[DBG] Attempting reconnect for solicited route "
            "\"nats-route://u:xxxxx@127.0.0.1:21103/\"");
}

// A user that is refused must not make us dial without a pause.
TEST(Gossip, ARefusedServerIsNotDialledInATightLoop) {
  Script b(Plain());
  AcceptFrom(b, 1, "B");
  b.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/")"));
  LinkId link = 1;
  for (const uint64_t began_ms = b.now_ms(); b.now_ms() < began_ms + 30'000;) {
    for (const std::string& line : b.TakeActions()) {
      if (!line.starts_with("connect")) continue;
      b.Dialed(++link);
      b.Hear(link, "-ERR 'Authorization Violation'");
    }
    b.Pass(10);
  }
  EXPECT_GE(link, 20u);
  EXPECT_LE(link, 36u);
}

// 11: the same with pools and a connection of $SYS's own.
TEST(Gossip, TellsOfEachKindOfConnectionOnce) {
  Script a(Pooled());
  AcceptFrom(a, 6, "B", kPool);
  AcceptFrom(a, 7, "B", std::string(kPool) + R"(,"route_account":"$SYS")");
  a.Take();
  AcceptFrom(a, 8, "C", std::string(kPool) + R"(,"route_account":"$SYS")");
  AcceptFrom(a, 9, "C", kPool);
  AcceptFrom(a, 10, "C", std::string(kPool) + R"(,"route_pool_idx":1)");
  Lines told;
  for (const std::string& line : a.TakeActions()) {
    if (line.find("of ID_C") != std::string::npos) told.push_back(line);
  }
  EXPECT_EQ(told, (Lines{"#7 > INFO of ID_C off pool=3 $SYS gossip=1",
                         "#6 > INFO of ID_C off pool=3 gossip=1"}));
}

// 10: the seed knows no pools, so the account is our own affair.
TEST(Gossip, OfAServerWithoutPoolsMeansDedicatedConnectionsToo) {
  Script b(Pooled());
  AcceptFrom(b, 1, "B");
  b.Take();
  b.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/","route_pool_size":3)"));
  EXPECT_EQ(b.TakeActions(), (Lines{"connect 127.0.0.1:21103", "connect 127.0.0.1:21103"}));
}

TEST(Gossip, GoesWideWhereClustersMeet) {
  // Dialled because it is configured: both ends tell all that they know.
  Settings settings = Plain();
  settings.routes = {Route("nats-route://127.0.0.1:21102")};
  Script a(settings);
  AcceptFrom(a, 1, "D");
  a.Start();
  a.Dialed(2);
  a.Take();
  a.Hear(2, InfoOf("B"));
  EXPECT_EQ(a.TakeActions().at(1), "#2 > PING");
  a.Hear(2, "PONG");  // it has not refused us
  EXPECT_EQ(a.TakeActions(), Lines{"#1 > INFO of ID_B gossip=2"});
  AcceptFrom(a, 3, "C");
  const Lines lines = a.TakeActions();
  EXPECT_NE(std::find(lines.begin(), lines.end(), "#2 > INFO of ID_C gossip=2"), lines.end());
  EXPECT_NE(std::find(lines.begin(), lines.end(), "#1 > INFO of ID_C gossip=1"), lines.end());
  a.Pass(5000);
  a.Take();
  AcceptFrom(a, 4, "E", R"("gossip_mode":1)");
  for (const std::string& line : a.TakeActions()) {
    EXPECT_EQ(line.find("of ID_E"), std::string::npos) << line;
  }
}

// The seed told C of all that it knew, and all of C; D came here meanwhile.
TEST(Gossip, TwoThatComeAtTheSameTimeHearOfEachOther) {
  for (const uint64_t between_ms : {100, 5000}) {
    Script b(Plain());
    AcceptFrom(b, 1, "B");
    AcceptFrom(b, 2, "D");
    b.Pass(between_ms);
    b.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/","gossip_mode":1)"));
    b.Dialed(3);
    b.Hear(3, InfoOf("C"));
    b.Take();
    b.Hear(3, "PONG");
    EXPECT_EQ(b.TakeActions(), between_ms == 100 ? Lines{"#2 > INFO of ID_C gossip=1"} : Lines{});
  }
}

// The same from the other side: D has just joined here, and C, who comes because it was told of us,
// says that all know of it.
TEST(Gossip, WhoComesFromGossipIsToldOfToThoseWhoHaveJustJoined) {
  for (const uint64_t between_ms : {100, 5000}) {
    Script b(Plain());
    AcceptFrom(b, 1, "D");
    AcceptFrom(b, 2, "E", R"("gossip_mode":1)");  // of it others tell
    b.Pass(between_ms);
    b.Take();
    AcceptFrom(b, 3, "C", R"("gossip_mode":1)");
    Lines sent = b.TakeActions();
    std::erase_if(sent, [](const std::string& line) { return line.find(" of ") == line.npos; });
    EXPECT_EQ(sent, between_ms == 100 ? Lines{"#1 > INFO of ID_C gossip=1"} : Lines{});
  }
}

// B told us of C and C of us. Who has come since B went knows of neither.
TEST(Gossip, HoldsNoLongerThanTheOneWhoTold) {
  for (const bool gone : {false, true}) {
    Script a(Plain());
    AcceptFrom(a, 1, "B");
    a.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/","gossip_mode":1)"));
    if (gone) a.Hear(1, "[FIN]");
    a.Take();
    a.Dialed(2);
    a.Take();
    a.Hear(2, InfoOf("C", R"("compression":"off")"));
    EXPECT_EQ(a.TakeActions().at(0), gone ? "#2 > INFO off" : "#2 > INFO off gossip=1");
  }
}

// Behind published ports all share an address.
TEST(Gossip, WhereAnAddressLeadsToAnotherMemberTheLogSaysWhatToDo) {
  const std::string gossip = InfoOf("C", R"("ip":"nats-route://172.30.0.254:22622/")");
  for (const char* leads_to : {"B", "A"}) {
    for (const bool again : {false, true}) {
      Script b(Plain());
      AcceptFrom(b, 1, "B");
      for (LinkId link = 2; link <= (again ? 3u : 2u); ++link) {
        b.Hear(1, gossip);
        b.Dialed(link);
        b.Take();
        b.Hear(link, InfoOf(leads_to));
      }
      const Lines log = b.TakeLog();
      EXPECT_EQ(std::count(log.begin(), log.end(),
                           "[WRN] the address of C, 172.30.0.254:22622, leads to " +
                               std::string(leads_to) + ": set cluster_advertise on C"),
                again ? 0 : 1);
    }
  }
}

TEST(Gossip, SoItDoesWhereTheAddressIsThatOfARoute) {
  Script b(WithRoute(Plain(), "nats://172.30.0.254:22622"));
  b.Start();
  b.Dialed(1);
  b.Hear(1, InfoOf("B"));
  b.Take();
  std::string gossip = InfoOf("C", R"("ip":"nats-route://172.30.0.254:22622/")");
  gossip.replace(gossip.find("21103"), 5, "22622");
  b.Hear(1, gossip);
  b.Hear(1, gossip);
  EXPECT_EQ(b.Take(), Lines{"[WRN] the address of C, 172.30.0.254:22622, leads to B: "
                            "set cluster_advertise on C"});
}

// A seed that was frozen accepts the connections of a dead server together with its successor's.
TEST(Gossip, AboutADeadServerDoesNotHideItsSuccessor) {
  Script a(Plain());
  AcceptFrom(a, 1, "B");
  for (const char* const id : {"D", "C"})
    a.Hear(1, InfoOf(id, R"("ip":"nats-route://127.0.0.1:21103/","gossip_mode":1)"));
  a.Dialed(2);
  a.Take();
  a.Hear(2, InfoOf("D", R"("compression":"off")"));
  EXPECT_EQ(a.TakeActions().at(0), "#2 > INFO off gossip=1");
}

// Another server than the one that we were told of joins by its own routes, or not at all.
TEST(Gossip, IsOfAServerNotOfItsAddress) {
  Script a(Plain());
  AcceptFrom(a, 1, "B");
  a.Hear(1, InfoOf("C", R"("ip":"nats-route://127.0.0.1:21103/","gossip_mode":1)"));
  a.Dialed(2);
  a.Take();
  a.Hear(2, InfoOf("D"));
  EXPECT_EQ(a.TakeActions(), Lines{"#2 close Client Closed"});
  a.Pass(100'000);
  EXPECT_EQ(a.TakeActions(), Lines{});
}

// Broken, or closed by a peer that had another name for a while and did not take what it was told.
TEST(Gossip, AClosedConnectionOfAPoolTakesNoneWithIt) {
  for (const CloseReason reason : {CloseReason::kReadError, CloseReason::kClientClosed}) {
    Script a(Pooled());
    AcceptFrom(a, 1, "B", kPool);
    AcceptFrom(a, 2, "B", std::string(kPool) + R"(,"route_pool_idx":1)");
    AcceptFrom(a, 3, "C", kPool);
    a.Take();
    a.Closed(1, reason);
    EXPECT_EQ(a.TakeActions(), Lines{"#2 > INFO of ID_C off pool=3 gossip=1"});
  }
}

}  // namespace
}  // namespace martlet::cluster
