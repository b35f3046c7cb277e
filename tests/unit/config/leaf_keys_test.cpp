// The block leafnodes: its values, its faults, and what a reload makes of a change.
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "auth/nkey.h"
#include "config/config.h"
#include "config/explain.h"
#include "config/given.h"
#include "config/leaf_reload.h"
#include "config/plan.h"
#include "config/validate.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

using Texts = std::vector<std::string>;

ReadResult ReadLeafFile(const std::string& text) {
  FakeEnvironment environment(text);
  environment.variables = {{"HOME", "/home/u"}, {"SITE", "a"}};
  absl::StatusOr<ReadResult> result = ReadConfig("main.conf", environment);
  EXPECT_TRUE(result.ok()) << result.status();
  return result.ok() ? *std::move(result) : ReadResult();
}
std::string WithRemote(const std::string& keys) {
  return "leafnodes { remotes: [{url: \"nats://u:secret@h:1\"\n" + keys + "}] }\n";
}
LeafRemoteOptions RemoteOf(const std::string& keys) {
  return ReadLeafFile(WithRemote(keys)).config.options.leafnodes.remotes.at(0);
}
std::string LeafFault(const std::string& text) {
  const ReadResult read = ReadLeafFile(text);
  return read.problems.lines() + MissingFeatures(read.config) + Validate(read.config);
}
Plan LeafPlan(const std::string& before, const std::string& after) {
  return Compare(ReadLeafFile(before).config.options, ReadLeafFile(after).config.options);
}
std::string KeyText(auth::NkeyKind kind) {
  return auth::EncodePublicKey(auth::PublicKeyOf({.kind = kind, .bytes = {}}));
}

TEST(LeafKeys, ASingleUserHasTheAccountOfTheBlock) {
  const LeafOptions leaf = ReadLeafFile(R"(leaf { listen: 7422, compression: on, reconnect: "0s"
      authorization { user: u, pass: p, account: A, timeout: 0.5 } })")
                               .config.options.leafnodes;
  EXPECT_EQ(leaf.host + " " + leaf.compression, "0.0.0.0 s2_auto");
  EXPECT_EQ(leaf.reconnect, std::chrono::seconds(1));
  EXPECT_EQ(leaf.auth_timeout, std::chrono::milliseconds(500));
  const UserOptions& user = leaf.users.at(0);
  EXPECT_EQ(user.name + user.password + user.account, "upA");
}

TEST(LeafKeys, UrlsGetTheDefaultPort) {
  EXPECT_EQ(RemoteOf(R"(url: ["tls://a", "b", "nats://[::1]", "nats://c:1"])").urls,
            (Texts{"tls://a:7422", "nats://b:7422", "nats://[::1]:7422", "nats://c:1"}));
}

TEST(LeafKeys, ThePathOfCredentialsIsExpanded) {
  EXPECT_EQ(RemoteOf(R"(creds: "~/$SITE/${SITE}b$.creds")").credentials_file,
            "/home/u/a/ab$.creds");
}

TEST(LeafKeys, DenyListsHaveTheHashOfTheLocalAccount) {
  EXPECT_EQ(RemoteOf(R"(account: A, deny_exports: "x.{{account-hash()}}")").deny_exports,
            Texts{"x." + auth::ShortHash("A")});
}

TEST(LeafKeys, RefusesWhatWouldNotTakeEffect) {
  const std::string operator_mode = "trusted: " + KeyText(auth::NkeyKind::kOperator) + "\n";
  const std::pair<std::string, const char*> cases[] = {
      {WithRemote("account: X"), "cannot find local account \"X\" specified in leafnode remote"},
      {"leaf { port: 1, authorization { users: [{user: a, account: X}] } }",
       "leafnode authorization"},
      {"leaf { port: 1, authorization { password: p } }", "a password needs a user"},
      {"leaf { port: 1, authorization { proxy_required: true } }", "needs a user"},
      {"leaf { port: 1, advertise: \"a:b\" }", "invalid LeafNode.Advertise"},
      {"leaf { reconnect: \"-1s\" }", "cannot be negative"},
      {WithRemote(R"(url: ["ws://a", "nats://u:secret@b"])"), "mix of websocket and non-websocket"},
      {WithRemote(R"(url: "nats://secret@a:70000")"), "a valid port"},
      {WithRemote("compression: bogus"), "unsupported compression mode \"bogus\""},
      {WithRemote(R"(compression { mode: auto, rtt: ["2s", "1s"] })"), "ascending order"},
      {WithRemote(R"(deny_imports: "{{account-hash-import()}}")"), "not available"},
      {WithRemote(R"(creds: "$UNSET")"), "is empty without its variables"},
      {WithRemote(R"(proxy { url: "https://p", tls { verify: true } })"),
       "not supported for proxy TLS"},
      {R"(leaf { remotes: [{url: "nats://a"}, {url: "nats://a:7422"}] })", "duplicate remote"},
      {WithRemote("") + "server_name: \"_\"", "cluster name is reserved"},
      {WithRemote("") + "jetstream { extension_hint: will_extend }", "extends that of the hub"},
      {operator_mode + WithRemote(""), "operator mode requires account nkeys in remotes"},
      {operator_mode + "leaf { authorization { users: [{user: a}] } }",
       "does not allow specifying users"},
      {operator_mode + "leaf { port: 1, authorization { account: A } }", "non account nkeys"},
      {operator_mode + "default_js_domain { A: d }", "not a valid account ID"},
      {"default_js_domain { \"$G\": ACK }", "invalid domain name"},
      {"accounts { A { jetstream: true } }\ndefault_js_domain { A: d }", "with enabled JetStream"},
      {"accounts { S {} }\nsystem_account: S\ndefault_js_domain { S: d }", "can not be in"},
  };
  for (const auto& [text, fault] : cases) {
    const std::string found = LeafFault(text);
    EXPECT_NE(found.find(fault), found.npos) << text << "\n" << found;
    EXPECT_EQ(found.find("secret"), found.npos) << found;
  }
  EXPECT_EQ(LeafFault(operator_mode + WithRemote("account: " + KeyText(auth::NkeyKind::kAccount))),
            "");
  EXPECT_EQ(LeafFault("jetstream { extension_hint: will_extend }"), "");
}

TEST(LeafKeys, TheOptionsOfAProgramGetTheSameDefaultsAndChecks) {
  Config config;
  std::vector<LeafRemoteOptions>& remotes = config.options.leafnodes.remotes;
  remotes.emplace_back().urls = {"hub"};
  EXPECT_EQ(FinishGiven(config), "");
  EXPECT_EQ(Validate(config), "");
  EXPECT_EQ(remotes[0].urls, Texts{"nats://hub:7422"});
  remotes[0].nkey_seed = "x";
  EXPECT_NE(Validate(config).find("not a valid seed"), std::string::npos);
  remotes[0] = {};
  EXPECT_EQ(Validate(config), "a remote of leafnodes needs a URL");
}

TEST(LeafKeys, ExplainShowsNoSecret) {
  const std::string seed = auth::EncodeSeed({.kind = auth::NkeyKind::kUser, .bytes = {}});
  const std::string text = Explain(
      ReadLeafFile("leaf { authorization { user: u, pass: secret }, remotes: [{urls: "
                   "[\"nats://secret@h:1\"], seed: " +
                   seed + ", proxy { url: \"http://p\", username: u, password: secret }}] }"));
  EXPECT_NE(text.find("leafnodes.remotes = "), text.npos);
  EXPECT_EQ(text.find("secret"), text.npos) << text;
  EXPECT_EQ(text.find(seed), text.npos);
}

TEST(LeafReload, NamesTheFieldThatNeedsARestart) {
  const std::string about = "config reload not supported for LeafNode: ";
  EXPECT_EQ(LeafPlan("", "leaf { min_version: \"2.9.0\" }").Refusal(),
            about + "field \"MinVersion\": old=, new=2.9.0");
  EXPECT_EQ(LeafPlan(WithRemote(""), WithRemote("deny_imports: [a, b]")).Refusal(),
            about + R"(remote urls=["nats://u:xxxxx@h:1"], account="$G": )" +
                "field \"DenyImports\": old=[], new=[a b]");
  EXPECT_EQ(LeafPlan("leaf { authorization { users: [{user: a}, {user: b}] } }",
                     "leaf { authorization { users: [{user: b}, {user: a}] } }")
                .Refusal(),
            "");
}

TEST(LeafReload, OtherCredentialsMakeAnotherRemote) {
  const Plan plan = LeafPlan(WithRemote(""), WithRemote("url: \"nats://u:new@h:1\", hub: true"));
  EXPECT_EQ(plan.Refusal(), "");
  const std::string about =
      R"(Reloaded: LeafNode Remote urls=["nats://u:xxxxx@h:1"], account="$G")";
  EXPECT_EQ(LeafReloadLines(plan.changes.at(0)), (Texts{about + " removed", about + " added"}));
  EXPECT_EQ(plan.changes[0].before.find("secret"), std::string::npos);
}

}  // namespace
}  // namespace martlet::config
