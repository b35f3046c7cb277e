// Reloads, upgrades and the end.
#include "script.h"

namespace martlet::gateway {
namespace {

Settings WithB() { return Listing("B", {"nats://10.0.1.1:7222"}); }

TEST(GatewayReload, ARemovedClusterStaysOutUntilItIsListedAgain) {
  Script script(WithB());
  const LinkId outbound = script.Outbound(InfoOf("B"));
  const LinkId inbound = script.Inbound(InfoOf("B"));
  script.Reload(Plain());
  EXPECT_TRUE(script.peers[outbound].closed && script.peers[inbound].closed);
  script.End(outbound);
  script.Upgrade();
  script.Give(cluster::GatewayNews{"B", {"10.0.1.1:7222"}});
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("B"))].closed);
  script.Pass(60'000);
  EXPECT_TRUE(script.Known().empty() && script.dials.empty());
  script.Reload(WithB());
  EXPECT_TRUE(script.peers[script.Outbound(InfoOf("B"))].known);
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("B"))].known);
}

TEST(GatewayReload, ThereIsNoSecondLinkWhileTheFirstIsClosing) {
  Script script(WithB());
  const LinkId link = script.Outbound(InfoOf("B"));
  script.Reload(Plain());
  script.Reload(WithB());
  script.Pass(5000);
  EXPECT_TRUE(script.dials.empty());
  script.End(link);
  script.Pass(1000);
  EXPECT_EQ(script.dials.size(), 1U);
}

TEST(GatewayReload, NewUrlsAreTriedAtOnceAndALinkStays) {
  Script script(WithB());
  script.Miss();
  script.Reload(Listing("B", {"nats://10.0.1.2:7222"}));
  EXPECT_EQ(script.dials.at(0).to.ip, "10.0.1.2");
  const LinkId link = script.Outbound(InfoOf("B"));
  script.Reload(WithB());
  EXPECT_TRUE(!script.peers[link].closed && script.dials.empty());
}

TEST(GatewayReload, RejectUnknownDropsWhatIsNotListed) {
  Settings settings = WithB();
  Script script(settings);
  const LinkId link = script.Inbound(InfoOf("C"));
  settings.options.reject_unknown = true;
  script.Reload(settings);
  EXPECT_TRUE(script.peers[link].closed);
  EXPECT_EQ(script.Known(), Texts{"B"});
  EXPECT_EQ(script.dials.size(), 1U);
  script.End(link);
  script.Reload(WithB());
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("C"))].known);
}

TEST(GatewayReload, ANewAddressIsAnnounced) {
  Settings settings = Plain();
  Script script(settings);
  const LinkId link = script.Inbound(InfoOf("B"));
  settings.address = {"a.example", 443};
  script.Reload(settings);
  EXPECT_EQ(Script::Read(script.LastHeard(link)).gateway_urls, Texts{"a.example:443"});
}

TEST(GatewayUpgrade, LinksStayUnnoticedAndAttemptsBeginAgain) {
  Script script(WithB());
  const LinkId outbound = script.Outbound(InfoOf("B"));
  const LinkId inbound = script.Inbound(InfoOf("C", {"10.0.2.1:7222"}));
  const size_t lines = script.peers[outbound].heard.size() + script.peers[inbound].heard.size();
  script.Upgrade();
  EXPECT_EQ(script.gateways->Registered(), (std::vector<LinkId>{outbound, inbound}));
  EXPECT_EQ(script.peers[outbound].heard.size() + script.peers[inbound].heard.size(), lines);
  EXPECT_TRUE(script.View().is_configured);
  ASSERT_EQ(script.dials.size(), 1U);
  EXPECT_EQ(script.dials[0].to.ip, "10.0.2.1");
}

TEST(GatewayStop, ClosesAllLinksAndDialsNoMore) {
  Script script(WithB());
  const LinkId outbound = script.Outbound(InfoOf("B"));
  const LinkId inbound = script.Inbound(InfoOf("C"));
  script.Stop();
  EXPECT_EQ(script.peers[inbound].closed, CloseReason::kServerShutdown);
  script.End(outbound);
  EXPECT_TRUE(script.peers[script.Accept()].closed);
  EXPECT_TRUE(script.dials.empty());
  EXPECT_EQ(script.gateways->NextTimer(), UINT64_MAX);
}

}  // namespace
}  // namespace martlet::gateway
