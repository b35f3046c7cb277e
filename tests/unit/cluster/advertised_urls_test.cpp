// What clients are told of other servers: transcripts 17 and 28.
#include <algorithm>

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

// 17: lame duck.
TEST(AdvertisedUrls, GoAtOnceWhenAServerSaysThatItWillGo) {
  Script b(Plain());
  AcceptFrom(b, 1, "B");
  b.Take();
  b.Hear(1, InfoOf("B", R"("ldm":true)"));
  EXPECT_EQ(b.Take(), Lines{"clients 127.0.0.1:21001"});
  b.Hear(1, "[FIN]");
  EXPECT_EQ(b.TakeActions(), Lines{});
}

TEST(AdvertisedUrls, TheLameDuckSaysSoToEachServerOnce) {
  Script a(Pooled());
  AcceptFrom(a, 1, "B", kPool);
  AcceptFrom(a, 2, "B", std::string(kPool) + R"(,"route_pool_idx":1)");
  a.Take();
  a.LameDuck();
  EXPECT_EQ(a.Take(), Lines{"#1 > INFO pool=3 ldm"});
}

TEST(AdvertisedUrls, GoWithTheLastConnection) {
  Script a(Pooled());
  AcceptFrom(a, 1, "B", kPool);
  AcceptFrom(a, 2, "B", std::string(kPool) + R"(,"route_pool_idx":1)");
  a.Take();
  a.Hear(1, "[FIN]");
  EXPECT_EQ(a.TakeActions(), Lines{});
  a.Hear(2, "[FIN]");
  EXPECT_EQ(a.TakeActions(), Lines{"clients 127.0.0.1:21001"});
}

// A peer may tell of new ones while only an account of it is connected.
TEST(AdvertisedUrls, CountOnceThoughTheyWereToldBeforeThePoolWasThere) {
  Script a(Pooled());
  const std::string system = std::string(kPool) + R"(,"route_account":"$SYS")";
  const auto moved = [](std::string info) {
    return info.replace(info.find("127.0.0.1:21002"), 15, "127.0.0.1:21009");
  };
  AcceptFrom(a, 1, "B", system);
  a.Hear(1, moved(InfoOf("B", system + R"(,"martlet_checks":1)")));
  a.Accept(2);
  a.Hear(2, ConnectOf("B"));
  a.Take();
  a.Hear(2, moved(InfoOf("B", kPool)));
  EXPECT_EQ(a.TakeActions().back(), "clients 127.0.0.1:21001 127.0.0.1:21009");
  a.Hear(2, "[FIN]");
  EXPECT_EQ(a.TakeActions(), Lines{"clients 127.0.0.1:21001"});
}

TEST(AdvertisedUrls, WhatIsNoAddressIsNotTold) {
  Script a(Plain());
  a.Accept(1);
  a.Hear(1, ConnectOf("B"));
  a.Take();
  std::string info = InfoOf("B");
  info.replace(info.find("\"127.0.0.1:21002\""), 17,
               R"("[nats://10.1.1.1]:4222","10.1.1.1:4222","10.1.1.1")");
  a.Hear(1, info);
  const Lines lines = a.Take();
  EXPECT_EQ(lines.back(), "clients 127.0.0.1:21001 10.1.1.1:4222");
  EXPECT_EQ(std::count(lines.begin(), lines.end(),
                       "[WRN] #1 - Not advertising \"[nats://10.1.1.1]:4222\" to clients, invalid "
                       "address: see client_advertise on B"),
            1);
}

// 28: no_advertise hides own addresses from peers and peers' addresses from own clients.
TEST(AdvertisedUrls, AreNotToldWithNoAdvertise) {
  Settings settings = Plain();
  settings.no_advertise = true;
  Script b(settings);
  b.Accept(1);
  EXPECT_EQ(b.last_sent().find("connect_urls"), std::string::npos);
  b.Hear(1, ConnectOf("B"));
  b.Take();
  b.Hear(1, InfoOf("B"));
  EXPECT_EQ(b.TakeActions(), Lines{"#1 register ID_B all"});
}

Settings WithLeafPort(Settings settings) {
  settings.leaf_url = "127.0.0.1:7001";
  return settings;
}

TEST(AdvertisedUrls, LeafPortsAreExchangedWhateverTheClusterAdvertises) {
  Settings settings = WithLeafPort(WithRoute(Plain()));
  settings.no_advertise = true;
  Script a(settings);
  a.Start();
  a.Dialed(1);
  EXPECT_NE(a.last_sent().find(R"("leafnode_urls":["127.0.0.1:7001"])"), std::string::npos);
  a.Hear(1, InfoOf("B", R"("leafnode_urls":["127.0.0.1:7002"])"));
  EXPECT_EQ(a.TakeActions().back(), "clients 127.0.0.1:21001 leaves 127.0.0.1:7002");
  a.Hear(1, "[FIN]");
  EXPECT_EQ(a.TakeActions().back(), "clients 127.0.0.1:21001");
}

TEST(AdvertisedUrls, LeafPortsOfOthersAreNotKeptWithoutAnOwnToAnnounce) {
  Script a(Plain());
  AcceptFrom(a, 1, "B", R"("leafnode_urls":["127.0.0.1:7002"])");
  EXPECT_EQ(a.TakeActions().back(), "clients 127.0.0.1:21001 127.0.0.1:21002");
}

TEST(AdvertisedUrls, AMartletWithoutLeafNodesIsNotToldOfTheLeafPort) {
  Script a(WithLeafPort(Plain()));
  for (const LinkId link : {1U, 2U, 3U}) a.Accept(link);
  EXPECT_EQ(a.TakeActions(), Lines{});
  a.Hear(1, R"(CONNECT {"name":"ID_B","cluster":"C1","lnoc":true})");
  EXPECT_NE(a.last_sent().find("leafnode_urls"), std::string::npos);
  a.Hear(2, R"(CONNECT {"name":"ID_C","cluster":"C1"})");
  EXPECT_EQ(a.last_sent().find("leafnode_urls"), std::string::npos);
  a.Pass(250);
  EXPECT_EQ(a.TakeActions(), (Lines{"#1 > INFO off", "#2 > INFO off", "#3 > INFO off"}));
}

}  // namespace
}  // namespace martlet::cluster
