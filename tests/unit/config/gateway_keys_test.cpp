#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "config/adjustments.h"
#include "config/config.h"
#include "config/explain.h"
#include "config/gateway_rules.h"
#include "config/plan.h"
#include "config/validate.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

using std::chrono::seconds;

// `keys` stand in a valid block, and `top` beside it.
ReadResult ReadWithGateway(const std::string& keys, const std::string& top = "") {
  FakeEnvironment environment("gateway { name: A, port: 7222\n" + keys + "\n}\n" + top);
  ReadResult read = *ReadConfig("main.conf", environment);
  EXPECT_EQ(read.problems.lines() + MissingFeatures(read.config), "") << keys;
  return read;
}
Options WithGateway(const std::string& keys, const std::string& top = "") {
  return ReadWithGateway(keys, top).config.options;
}

TEST(GatewayKeys, HaveTheDefaultsOfTheReference) {
  const Options options = WithGateway("");
  EXPECT_EQ(options.gateway, (GatewayOptions{.name = "A", .port = 7222}));
  EXPECT_EQ(options.cluster.name, "A");
}

TEST(GatewayKeys, TimeoutsFollowThatOfTls) {
  const GatewayOptions gateway = WithGateway(R"(tls { timeout: 7, verify_and_map: true }
      gateways: [{name: B, url: "nats://b:1", tls {}}, {name: C, url: "nats://c:1", tls {timeout: 3}},
                 {name: D, url: "nats://d:1"}])")
                                     .gateway;
  EXPECT_TRUE(gateway.tls.verify && gateway.tls.maps_to_user);
  EXPECT_EQ(gateway.auth_timeout, seconds(8));
  ASSERT_EQ(gateway.remotes.size(), 3);
  EXPECT_EQ(gateway.remotes[0].tls.timeout, seconds(7));
  EXPECT_EQ(gateway.remotes[1].tls.timeout, seconds(3));
  EXPECT_FALSE(gateway.remotes[2].tls.enabled);
  EXPECT_EQ(WithGateway("tls {}, authorization { timeout: 1 }").gateway.auth_timeout, seconds(1));
}

TEST(GatewayKeys, TheLastRemoteOfANameCounts) {
  const ReadResult read =
      ReadWithGateway(R"(gateways: [{name: B, url: "nats://b:1"}, {name: B, url: "nats://b:2"}])");
  EXPECT_EQ(read.config.options.gateway.remotes,
            (std::vector<RemoteGatewayOptions>{{.name = "B", .urls = {"nats://b:2"}}}));
  EXPECT_EQ(read.config.ignored.size(), 1);
}

TEST(GatewayKeys, AreValidated) {
  const struct {
    const char* keys;
    const char* top;
    const char* start;
  } cases[] = {
      {"name: \"\"", "", "gateway has no name"},
      {"port: 0", "", "gateway \"A\" has no port specified (select -1 for random port)"},
      {"gateways: [{url: \"nats://b:1\"}]", "", "gateway in the list 0 has no name"},
      {"gateways: [{name: B}]", "", "gateway \"B\" has no URL"},
      {"", "cluster { name: B }", "cluster name conflicts between cluster and gateway definitions"},
      {"", "leafnodes { port: 1 }",
       "leaf nodes and gateways (both being defined) require a system"},
      {"", "mqtt { port: 1 }", "mqtt requires server name to be explicitly set"},
      {"advertise: \"a:b\"", "", "invalid Gateway.Advertise value of a:b"},
      {"authorization { password: p }", "", "gateway: a password needs a user"},
      {"ping_max: -1", "", "gateway: ping_interval, ping_max and write_deadline cannot be"},
      {"gateways: [{name: A, url: \"nats://a:1\"}]", "cluster { name: A }", ""},
      {"", "leafnodes { port: 1 }\naccounts: [S]\nsystem_account: S", ""},
      {"", "jetstream: true", ""},
  };
  for (const auto& [keys, top, start] : cases) {
    const std::string wrong = Validate(ReadWithGateway(keys, top).config);
    EXPECT_TRUE(*start == '\0' ? wrong.empty() : wrong.starts_with(start)) << keys << top << wrong;
  }
}

TEST(GatewayKeys, SayThatJetStreamIsOnePerCluster) {
  EXPECT_TRUE(Adjustments(WithGateway("")).empty());
  EXPECT_EQ(Adjustments(WithGateway("", "jetstream: true")),
            std::vector<std::string>{
                "JetStream is one per cluster here, not one for the supercluster: other clusters "
                "reach it with the domain \"A\", and may have other streams of the same names. Set "
                "jetstream.scope to supercluster for one set of names as in nats-server, or to "
                "cluster to keep this (docs/gateways-jetstream.md)"});
  EXPECT_TRUE(Adjustments(WithGateway("", "jetstream {scope: cluster}")).empty());
}

TEST(GatewayReload, RefusesWhatNeedsARestart) {
  const Options running = WithGateway("");
  const std::string about = "config reload not supported for Gateway";
  EXPECT_EQ(Compare(Options(), running).Refusal(), about + ": adding the block needs a restart");
  EXPECT_EQ(Compare(running, Options()).Refusal(), about + ": removing the block needs a restart");
  EXPECT_EQ(Compare(running, WithGateway("name: B")).Refusal(), about + " name: old=A, new=B");
  EXPECT_EQ(Compare(running, WithGateway("tls {}")).Refusal(),
            about + ": turning tls on or off needs a restart");
}

TEST(GatewayReload, NamesTheRemotesAndNoPassword) {
  const ReadResult before = ReadWithGateway(R"(authorization { user: u, password: canary1 }
      gateways: [{name: B, url: "nats://b:1"}, {name: C, url: "nats://u:canary2@c:1"},
                 {name: D, urls: ["nats://u:canary3@d:1"]}])");
  const Options after = WithGateway(R"(authorization { user: u, password: canary4 }
      gateways: [{name: E, url: "nats://e:1"}, {name: C, url: "nats://u:canary5@c:1"},
                 {name: B, url: "nats://b:1"}])");
  const Plan plan = Compare(before.config.options, after);
  EXPECT_EQ(plan.Refusal(), "");
  ASSERT_EQ(plan.changes.size(), 2);
  EXPECT_EQ(GatewayReloadLines(plan.changes[0]),
            (std::vector<std::string>{"Reloaded: Gateway \"C\" changed",
                                      "Reloaded: Gateway \"D\" removed",
                                      "Reloaded: Gateway \"E\" added"}));
  EXPECT_EQ(plan.changes[1].line, "Reloaded: Gateway authorization");
  std::string shown = Explain(before);
  EXPECT_NE(shown.find("gateway.port = 7222"), shown.npos);
  for (const Change& change : plan.changes) shown += change.before + change.after;
  for (const auto& [key, text] : Describe(after)) shown += text;
  EXPECT_EQ(shown.find("canary"), shown.npos) << shown;
}

}  // namespace
}  // namespace martlet::config
