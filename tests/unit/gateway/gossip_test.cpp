// What is learnt of other clusters, and who is told.
#include "script.h"

namespace martlet::gateway {
namespace {

const cluster::Neighbourhood::Member kSecond = {90, "a2", "10.0.0.2:7222"};

TEST(GatewayGossip, ANewcomerHearsOfAllOtherClusters) {
  Script script(Listing("B", {"nats://g:secret@10.0.1.1:7222"}));
  const LinkId link = script.Inbound(InfoOf("C", {"10.0.2.1:7222"}));
  ASSERT_EQ(script.peers[link].heard.size(), 2U);
  const proto::RouteInfo news = Script::Read(script.LastHeard(link));
  EXPECT_EQ(news.gateway, "B");
  EXPECT_EQ(news.gateway_cmd, proto::kGatewayGossip);
  EXPECT_EQ(news.gateway_urls, Texts{"10.0.1.1:7222"});
}

TEST(GatewayGossip, RoutesHearOfALinkWhicheverComesFirst) {
  Script script(Listing("B", {"nats://10.0.1.1:7222"}), {{kSecond}});
  EXPECT_TRUE(script.on_routes.empty());
  script.Outbound(InfoOf("B"));
  script.Meet({{kSecond, {91, "a3"}}});
  ASSERT_EQ(script.on_routes.size(), 2U);
  EXPECT_EQ(script.on_routes[1].route, 91U);
  for (const ToRoute& told : script.on_routes) {
    EXPECT_EQ(Script::Read(told.line).server_id, "GWID_A");
    EXPECT_EQ(Script::Read(told.line).gateway, "B");
  }
}

TEST(GatewayGossip, NewMembersAreAnnouncedExceptToNatsServersThatWereDialled) {
  Script script(Plain());
  const LinkId inbound = script.Inbound(InfoOf("B"));
  const LinkId outbound = script.Outbound(InfoOf("B"));
  const LinkId late = script.LogIn({.gateway = "B"});
  script.Meet({{kSecond, {91, "a3", "nats://x"}}});
  script.Give(cluster::InfoCame{late, SecondServerOf("B")});
  for (const LinkId link : {inbound, late}) {
    EXPECT_EQ(Script::Read(script.LastHeard(link)).gateway_urls,
              (Texts{"10.0.0.1:7222", "10.0.0.2:7222"}));
  }
  EXPECT_EQ(script.peers[outbound].heard.size(), 2U);
}

TEST(GatewayGossip, GossipAddsAddressesAndAnInfoReplacesThem) {
  Script script(Listing("B", {"nats://10.0.1.1:7222"}));
  const LinkId link = script.Outbound(InfoOf("B", {"10.0.1.2:7222"}));
  script.Give(cluster::GatewayNews{"B", {"10.0.1.3:7222", "u:p@10.0.1.4:7222", "host", "h:1/x"}});
  EXPECT_EQ(script.View().urls, (Texts{"10.0.1.1:7222", "10.0.1.2:7222", "10.0.1.3:7222"}));
  EXPECT_EQ(script.errors.size(), 1U);
  script.Give(cluster::InfoCame{link, InfoOf("B", {"[::1]:7222"})});
  EXPECT_EQ(script.View().urls, (Texts{"10.0.1.1:7222", "[::1]:7222"}));
  EXPECT_TRUE(script.dials.empty());
}

TEST(GatewayGossip, RejectUnknownTrustsOnlyRoutes) {
  Settings settings = Listing("B", {"nats://10.0.1.1:7222"});
  settings.options.reject_unknown = true;
  Script script(settings);
  script.Give(cluster::InfoCame{script.Outbound(InfoOf("B")), GossipOf("C", {"10.0.2.1:7222"})});
  script.Give(cluster::GatewayNews{"D", {"10.0.3.1:7222"}});
  script.Give(cluster::GatewayNews{"A", {"10.0.0.2:7222"}});
  EXPECT_EQ(script.Known(), (Texts{"B", "D"}));
}

TEST(GatewayGossip, ClustersThatJoinAtDifferentMembersHearOfEachOther) {
  Script script(Plain(), {{kSecond}});
  const LinkId link = script.Inbound(InfoOf("B"));
  script.Outbound(InfoOf("B"));
  script.Give(cluster::GatewayNews{"C", {"10.0.2.1:7222"}});
  script.Outbound(InfoOf("C"));
  EXPECT_EQ(Script::Read(script.LastHeard(link)).gateway, "C");
}

TEST(GatewayGossip, AfterARefusalOnlyALinkThatLastsIsAnnounced) {
  Script script(Listing("B", {"nats://10.0.1.1:7222"}), {{kSecond}});
  script.End(script.Outbound(InfoOf("B")));
  script.Pass(1000);
  script.Outbound(InfoOf("B"));
  EXPECT_EQ(script.on_routes.size(), 1U);
  script.Pass(1000);
  EXPECT_EQ(script.on_routes.size(), 2U);
}

TEST(GatewayGossip, WhatPeersTellIsBounded) {
  Script script(Plain());
  Texts urls;
  for (int port = 1; port <= 200; ++port) urls.push_back("10.0.1.1:" + std::to_string(port));
  script.Give(cluster::GatewayNews{"B", urls});
  EXPECT_EQ(script.View().urls.size(), 128U);
  script.Give(cluster::GatewayNews{std::string(513, 'A'), urls});
  for (int i = 0; i < 1100; ++i)
    script.Give(cluster::GatewayNews{"C" + std::to_string(i), {urls[0]}});
  EXPECT_EQ(script.Known().size(), 1024U);
  EXPECT_EQ(script.View().name, "B");
  EXPECT_EQ(script.errors.size(), 1U);
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("D"))].closed);
}

}  // namespace
}  // namespace martlet::gateway
