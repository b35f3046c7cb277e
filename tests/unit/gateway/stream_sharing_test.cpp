// What of JetStream crosses which link.
#include "script.h"

namespace martlet::gateway {
namespace {

bool SharesPlain(Script& script, LinkId link) {
  return script.peers[link].known.value().streams.shares_plain;
}

Settings WithTwoClusters() {
  return Listing("C", {"nats://10.0.2.1:7222"}, Listing("B", {"nats://10.0.1.1:7222"}));
}

TEST(StreamSharing, AClusterWithStreamsServesThePlainApiOnlyToMartlets) {
  Settings settings = WithTwoClusters();
  settings.has_store = true;
  Script script(settings);
  const LinkId outbound = script.Outbound(MartletOf("B", false));
  EXPECT_EQ(script.peers[outbound].known.value().streams, (StreamTerms{false, true}));
  EXPECT_TRUE(Script::Read(script.LastHeard(outbound)).martlet_jetstream);
  EXPECT_TRUE(SharesPlain(script, script.Inbound(MartletOf("B", false))));
  EXPECT_FALSE(SharesPlain(script, script.Inbound(InfoOf("C"))));
  script.Give(SystemApiWanted{script.Outbound(InfoOf("C")), true});
  EXPECT_FALSE(script.relays);
}

TEST(StreamSharing, TheStoreOfAMemberCountsUnlessNatsServersHaveTheStreams) {
  Script script(WithTwoClusters());
  const LinkId link = script.Outbound(MartletOf("B", false));
  script.Meet({{{.route = 90, .has_store = true}}});
  EXPECT_EQ(script.peers[link].known.value().streams, (StreamTerms{false, true}));
  EXPECT_TRUE(Script::Read(script.LastHeard(link)).martlet_jetstream);
  script.Meet({});
  script.Upgrade();
  EXPECT_FALSE(SharesPlain(script, link));
  script.Meet({{{.route = 90, .has_store = true}}, true});
  EXPECT_EQ(script.peers[link].known.value().streams, (StreamTerms{true, false}));
  EXPECT_FALSE(Script::Read(script.LastHeard(link)).martlet_jetstream);
}

TEST(StreamSharing, OnlyASingleJetStreamIsUsedWithoutADomainEvenIfAnotherIsDown) {
  Script script(WithTwoClusters());
  const LinkId first = script.Outbound(MartletOf("B", true));
  EXPECT_TRUE(SharesPlain(script, first));
  const LinkId second = script.Outbound(MartletOf("C", true));
  EXPECT_FALSE(SharesPlain(script, first) || SharesPlain(script, second));
  script.End(second);
  script.Upgrade();
  EXPECT_FALSE(SharesPlain(script, first));
  script.Outbound(MartletOf("C", false));
  EXPECT_TRUE(SharesPlain(script, first));
  script.Meet({.relays_streams = true});
  EXPECT_FALSE(SharesPlain(script, first));
}

proto::RouteInfo PairOf(const std::string& name, bool has_streams) {
  proto::RouteInfo info = MartletOf(name, has_streams);
  info.gateway_urls.emplace_back("10.0.1.2:7222");
  return info;
}

TEST(StreamSharing, AMemberThatStartsAloneIsRemindedOfItsClustersJetStream) {
  Settings settings = Listing("A", {"nats://10.0.1.1:7222", "nats://10.0.1.2:7222"});
  settings.options.name = "B";
  settings.server_name = "b1";
  settings.has_store = true;
  Script other(settings);
  other.End(other.Inbound(PairOf("A", true)));
  other.Upgrade();
  other.Inbound(MartletOf("A", false));
  const auto greeting = [&] { return Script::Read(other.LastHeard(other.Accept())); };

  Script script(WithTwoClusters());
  const LinkId link = script.Outbound(greeting());
  EXPECT_FALSE(SharesPlain(script, link));
  script.Upgrade();
  EXPECT_FALSE(SharesPlain(script, link));
  script.Meet({{{.route = 90}}});  // all are there, and none has a store any more
  EXPECT_TRUE(SharesPlain(script, link));
  script.Meet({});
  EXPECT_FALSE(SharesPlain(script, link));
  other.Reload(settings);
  script.Give(cluster::InfoCame{link, greeting()});
  EXPECT_FALSE(SharesPlain(script, link));
  settings.options.remotes.front().urls.pop_back();
  other.Reload(settings);
  script.Give(cluster::InfoCame{link, greeting()});
  EXPECT_TRUE(SharesPlain(script, link));
}

TEST(StreamSharing, AStoreCountsUntilItsMemberReturnsWithoutIt) {
  Script script(WithTwoClusters());
  const LinkId link = script.Outbound(MartletOf("B", true));
  script.Meet({{{.route = 90, .name = "a2", .has_store = true}}});
  script.Meet({{{.route = 91, .name = "a3"}}});
  script.Upgrade();
  EXPECT_FALSE(SharesPlain(script, link));
  script.Meet({{{.route = 92, .name = "a2"}}});
  EXPECT_TRUE(SharesPlain(script, link));
}

TEST(StreamSharing, AJetStreamCountsUntilAllMembersOfItsClusterDenyIt) {
  Script script(WithTwoClusters());
  const LinkId first = script.Outbound(MartletOf("B", true));
  const LinkId second = script.Outbound(PairOf("C", true));
  script.Give(cluster::InfoCame{second, MartletOf("C", false)});
  EXPECT_FALSE(SharesPlain(script, first));
  script.Give(cluster::InfoCame{second, PairOf("C", false)});
  EXPECT_TRUE(SharesPlain(script, first));
}

TEST(StreamSharing, RequestsAreRelayedWhileNatsServersWantThem) {
  Script script(WithTwoClusters());
  const LinkId martlet = script.Outbound(MartletOf("B", true));
  const LinkId other = script.Outbound(InfoOf("C"));
  script.Give(SystemApiWanted{martlet, true});
  EXPECT_FALSE(script.relays);
  script.Give(SystemApiWanted{other, true});
  EXPECT_TRUE(script.relays && SharesPlain(script, other) && !SharesPlain(script, martlet));
  script.Upgrade();
  EXPECT_TRUE(script.relays);
  script.End(other);
  EXPECT_FALSE(script.relays);
}

}  // namespace
}  // namespace martlet::gateway
