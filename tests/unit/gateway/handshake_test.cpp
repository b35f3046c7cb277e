// Handshakes and logins, in both directions.
#include "script.h"

namespace martlet::gateway {
namespace {

Settings WithLogin(const std::string& password, Settings settings = Plain()) {
  settings.options.user = "u";
  settings.options.password = password;
  settings.password_is_hashed = password.starts_with("$2a$");
  return settings;
}

TEST(GatewayHandshake, TheDiallerAnswersTheInfoWithConnectAndInfo) {
  Script script(WithLogin("own", Listing("B", {"nats://g:s@10.0.1.1:7222"})));
  const LinkId link = script.Reach();
  EXPECT_EQ(script.peers[link].heard, Texts());
  script.Give(cluster::InfoCame{link, InfoOf("B")});
  const Script::Peer& peer = script.peers[link];
  ASSERT_EQ(peer.heard.size(), 2U);
  EXPECT_EQ(peer.heard[0],
            R"(CONNECT {"echo":false,"verbose":false,"pedantic":false,"user":"g","pass":"s",)"
            R"("tls_required":false,"headers":false,"name":"ID_A","cluster":"","gateway":"A"})"
            "\r\n");
  const proto::RouteInfo info = Script::Read(peer.heard[1]);
  EXPECT_EQ(info.gateway_urls, Texts{"10.0.0.1:7222"});
  EXPECT_TRUE(info.gateway_iom && info.gateway_nrp && info.auth_required);
  const Register known = peer.known.value();
  EXPECT_EQ(known.cluster + known.peer_id + known.peer_name, "BID_BB1");
  EXPECT_TRUE(known.headers && known.traces && !known.is_martlet && peer.may_go_on);
}

TEST(GatewayHandshake, TheAcceptorRegistersAndDialsBack) {
  Script script(WithLogin("secret"));
  const LinkId link = script.Inbound(InfoOf("B"), "secret");
  EXPECT_EQ(script.View().inbound, std::vector<LinkId>{link});
  EXPECT_NE(script.peers[script.Outbound(InfoOf("B"))].heard[0].find(R"("pass":"secret")"),
            std::string::npos);
}

TEST(GatewayHandshake, ALaterLinkOfAServerIsReadOnlyWhenItsEarlierOneHasEnded) {
  for (const bool upgrades : {false, true}) {
    Script script(Plain());
    const LinkId earlier = script.Inbound(InfoOf("B"));
    if (upgrades) script.Upgrade();
    const LinkId later = script.Inbound(InfoOf("B"));
    EXPECT_EQ(script.peers[earlier].closed, CloseReason::kStaleConnection);
    EXPECT_FALSE(script.peers[later].known);
    script.End(earlier);
    EXPECT_TRUE(script.peers[later].known && !script.peers[later].closed);
    EXPECT_EQ(script.View().inbound, std::vector<LinkId>{later});
  }
}

TEST(GatewayHandshake, AnEarlierLinkWhoseInfoIsLateDoesNotReplaceTheLaterOne) {
  Script script(Plain());
  const LinkId earlier = script.LogIn({.gateway = "B"});
  const LinkId later = script.Inbound(InfoOf("B"));
  script.Give(cluster::InfoCame{earlier, InfoOf("B")});
  EXPECT_TRUE(script.peers[earlier].closed && !script.peers[earlier].known);
  script.End(earlier);
  EXPECT_EQ(script.View().inbound, std::vector<LinkId>{later});
}

TEST(GatewayHandshake, TheDiallerRefusesWithOneLine) {
  const auto changed = [](auto field, auto value) {
    proto::RouteInfo info = InfoOf("B");
    info.*field = value;
    return info;
  };
  using Info = proto::RouteInfo;
  const std::pair<Info, std::string> cases[] = {
      {changed(&Info::gateway, ""), R"(Attempt to connect to gateway "B" using wrong port)"},
      {changed(&Info::gateway, "C"),
       R"(Failing connection to gateway "B", remote gateway name is "C")"},
      {changed(&Info::server_name, "a1"), R"(Remote server has a duplicate name: "a1")"},
      {changed(&Info::server_name, "a2"), R"(Remote server has a duplicate name: "a2")"},
      {changed(&Info::server_id, ""), "no valid server_id"},
      {changed(&Info::gateway_iom, false), "from 2.9 on"}};
  for (const auto& [info, text] : cases) {
    Script script(Listing("B", {"nats://g:secret@10.0.1.1:7222"}), {{{.route = 90, .name = "a2"}}});
    const LinkId link = script.Outbound(info);
    ASSERT_EQ(script.errors.size(), 1U) << text;
    EXPECT_NE(script.errors[0].find(text), std::string::npos) << script.errors[0];
    EXPECT_TRUE(script.peers[link].closed && !script.peers[link].known);
    for (const std::string& line : script.peers[link].heard) EXPECT_TRUE(line.starts_with("-ERR"));
    script.End(link);
    EXPECT_EQ(script.View().error, script.errors[0]);
  }
}

TEST(GatewayHandshake, TheAcceptorRefusesWithOneLine) {
  const std::string rejected = "Connection to gateway \"A\" rejected";
  const std::pair<proto::RouteConnect, std::string> cases[] = {
      {{.user = "u", .pass = "secret?", .gateway = "B"}, "Authorization Violation"},
      {{.user = "v", .pass = "secret", .gateway = "B"}, "Authorization Violation"},
      {{.user = "u", .pass = "secret"}, "attempted to connect to gateway port"},
      {{.user = "u", .pass = "secret", .gateway = "A"}, rejected},
      {{.user = "u", .pass = "secret", .gateway = "C"}, rejected}};
  Settings settings = WithLogin("secret", Listing("B", {"nats://10.0.1.1:7222"}));
  settings.options.reject_unknown = true;
  for (const auto& [connect, answer] : cases) {
    Script script(settings);
    const LinkId link = script.LogIn(connect);
    EXPECT_EQ(script.LastHeard(link), "-ERR '" + answer + "'\r\n");
    EXPECT_TRUE(script.peers[link].closed && !script.peers[link].may_go_on);
    ASSERT_EQ(script.errors.size(), 1U);
    EXPECT_EQ(script.errors[0].find("secret"), std::string::npos);
  }
}

TEST(GatewayHandshake, TheInfoCannotChangeTheNameOfTheConnect) {
  Script script(Plain());
  const LinkId link = script.LogIn({.gateway = "B"});
  script.Give(cluster::InfoCame{link, InfoOf("C")});
  EXPECT_EQ(script.peers[link].closed, CloseReason::kWrongGateway);
  EXPECT_EQ(script.Known(), Texts());
}

TEST(GatewayHandshake, EachWaitHasADeadline) {
  Script script(Listing("B", {"nats://10.0.1.1:7222"}));
  const LinkId dialled = script.Reach();
  const LinkId silent = script.Accept();
  const LinkId without_info = script.LogIn({.gateway = "C"});
  script.Pass(1999);
  EXPECT_FALSE(script.peers[silent].closed);
  script.Pass(1);
  EXPECT_EQ(script.LastHeard(silent), "-ERR 'Authentication Timeout'\r\n");
  script.Pass(3000);
  EXPECT_TRUE(script.peers[dialled].closed);
  script.Pass(25'000);
  EXPECT_TRUE(script.peers[without_info].closed);
}

TEST(GatewayHandshake, SilentConnectionsMakeRoomForOthers) {
  Script script(Plain());
  const LinkId known = script.Inbound(InfoOf("B"));
  const LinkId oldest = script.Accept();
  for (int i = 0; i < 1024; ++i) script.Accept();
  EXPECT_TRUE(script.peers[oldest].closed);
  EXPECT_FALSE(script.peers[oldest + 1].closed || script.peers[known].closed);
}

TEST(GatewayLogin, AHashIsCheckedElsewhereAndOnce) {
  Script script(WithLogin("$2a$hash"));
  const LinkId wrong = script.LogIn({.user = "u", .pass = "no", .gateway = "B"});
  const LinkId right = script.LogIn({.user = "u", .pass = "yes", .gateway = "B"});
  EXPECT_FALSE(script.peers[right].may_go_on);
  script.Give(cluster::PasswordChecked{wrong, script.checks.at(0).check, false});
  script.Give(cluster::PasswordChecked{right, script.checks.at(1).check, true});
  EXPECT_TRUE(script.peers[wrong].closed && script.peers[right].may_go_on);
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("B"), "yes")].known);
  EXPECT_FALSE(script.peers[script.Inbound(InfoOf("B"), "no")].known);
  EXPECT_EQ(script.checks.size(), 3U);
}

TEST(GatewayLogin, TheWaitForACheckIsNotThePeersTime) {
  Script script(WithLogin("$2a$hash"));
  const LinkId link = script.LogIn({.user = "u", .pass = "yes", .gateway = "B"});
  script.Pass(600'000);
  script.Give(cluster::PasswordChecked{link, script.checks.at(0).check, true});
  EXPECT_TRUE(script.peers[link].may_go_on && !script.peers[link].closed);
  script.Pass(30'000);
  EXPECT_TRUE(script.peers[link].closed) << "its INFO is due";
}

TEST(GatewayLogin, AVerdictFromBeforeAReloadDoesNotCount) {
  Script script(WithLogin("$2a$old"));
  const LinkId link = script.LogIn({.user = "u", .pass = "old", .gateway = "B"});
  script.Reload(WithLogin("$2a$new"));
  script.Give(cluster::PasswordChecked{link, script.checks.at(0).check, true});
  EXPECT_FALSE(script.peers[link].may_go_on);
  EXPECT_EQ(script.checks.at(1).hash, "$2a$new");
}

TEST(GatewayLogin, ADiscoveredClusterGetsThePasswordOfAUrlAndNeverTheHash) {
  Script script(WithLogin("$2a$hash", Listing("B", {"nats://u:plain@10.0.1.1:7222"})));
  script.Give(cluster::InfoCame{script.Outbound(InfoOf("B")), GossipOf("C", {"10.0.2.1:7222"})});
  EXPECT_NE(script.peers[script.Outbound(InfoOf("C"))].heard[0].find(R"("pass":"plain")"),
            std::string::npos);
}

TEST(GatewayLogin, AReloadClosesTheLinksThatNoLongerPass) {
  Script script(Plain());
  const LinkId passes = script.Inbound(InfoOf("B"), "new");
  const LinkId fails = script.Inbound(SecondServerOf("B"), "old");
  script.Upgrade();
  script.Reload(WithLogin("new"));
  EXPECT_FALSE(script.peers[passes].closed);
  EXPECT_EQ(script.peers[fails].closed, CloseReason::kAuthenticationFailure);
}

TEST(GatewayLogin, ACertificateReplacesThePasswordAlsoAfterAnUpgrade) {
  Settings settings = WithLogin("secret", Listing("B", {"nats://b.example:7222"}));
  settings.options.tls.enabled = settings.options.tls.checks_known_urls = true;
  Script script(settings);
  EXPECT_TRUE(script.peers[script.Inbound(InfoOf("B"), "secret")].closed);
  const auto tls = std::make_shared<proto::TlsFacts>();
  tls->certificates.push_back({.dns_names = {"b.example"}});
  const LinkId link = script.LogIn({.gateway = "B"}, tls);
  script.Give(cluster::InfoCame{link, InfoOf("B")});
  script.Upgrade();
  script.Reload(Listing("C", {"nats://c.example:7222"}, settings));
  EXPECT_TRUE(script.peers[link].known && !script.peers[link].closed);
  settings.options.remotes[0].urls = {"nats://other.example:7222"};
  script.Reload(settings);
  EXPECT_EQ(script.peers[link].closed, CloseReason::kAuthenticationFailure);
}

}  // namespace
}  // namespace martlet::gateway
