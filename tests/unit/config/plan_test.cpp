#include "config/plan.h"

#include <gtest/gtest.h>

#include "config/show.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

TEST(Plan, IsEmptyWhereNothingDiffers) {
  EXPECT_TRUE(Compare(Options(), Options()).changes.empty());
  EXPECT_EQ(Compare(Options(), Options()).Refusal(), "");
}

TEST(Plan, NamesHotChangesAsTheReferenceDoes) {
  Options wanted;
  wanted.max_payload_bytes = 1024;
  wanted.debug = true;
  wanted.ping_interval = std::chrono::seconds(5);
  wanted.stall_fast_producers = false;
  wanted.client_advertise = "b:2";
  wanted.server_tags = {"x"};
  std::vector<std::string> lines;
  const Plan plan = Compare(Options(), wanted);
  for (const Change& change : plan.changes) lines.push_back(change.line);
  EXPECT_EQ(lines, (std::vector<std::string>{
                       "Reload: client_advertise = b:2", "Reloaded: debug = true",
                       "Reloaded: ping_interval = 5s", "Reloaded: max_payload = 1024",
                       "Reloaded: fast producers will not be stalled", "Reloaded: tags"}));
  EXPECT_EQ(plan.Refusal(), "");
}

TEST(Plan, TellsOfTheTimeToLogInAsTheReferenceDoes) {
  Options wanted;
  wanted.auth_timeout = std::chrono::milliseconds(1500);
  const Plan plan = Compare(Options(), wanted);
  ASSERT_EQ(plan.changes.size(), 1U);
  EXPECT_EQ(plan.changes[0].line, "Reloaded: authorization timeout = 1.5");
}

TEST(Plan, KeepsTheDigestsOfPasswordsOutOfItsRefusal) {
  const Plan plan = {.changes = {{.option = "A",
                                  .reload = kRestart,
                                  .before = "u " + show::Secret("a"),
                                  .after = show::Secret("b") + " 2s"}}};
  EXPECT_EQ(plan.Refusal(),
            "config reload not supported for A: old=u [REDACTED], new=[REDACTED] 2s");
}

TEST(Plan, RefusesAnotherEncryptionKeyWithoutShowingIt) {
  Options running;
  running.jetstream = {.enabled = true, .key = "canary1"};
  Options wanted = running;
  wanted.jetstream.key = "canary2";
  EXPECT_EQ(Compare(running, wanted).Refusal(),
            "config reload not supported for JetStreamKey: old=[REDACTED], new=[REDACTED]");
  wanted.jetstream = {.enabled = true, .key = "canary1", .previous_key = "canary2"};
  EXPECT_EQ(Compare(running, wanted).Refusal(),
            "config reload not supported for JetStreamOldKey: old=, new=[REDACTED]");
  for (const auto& [key, text] : Describe(wanted)) EXPECT_EQ(text.find("canary"), text.npos) << key;
}

TEST(Plan, TellsOfSecretsOnlyThatTheyHaveChanged) {
  Options wanted;
  wanted.access = {.user = "u", .password = "canary", .token = "canary"};
  wanted.access.users = {{.name = "n", .password = "canary"}, {.name = {}, .nkey = "U"}};
  std::string lines;
  for (const Change& change : Compare(Options(), wanted).changes) {
    EXPECT_EQ((change.before + change.after).find("canary"), std::string::npos) << change.key;
    lines += change.line + ";";
  }
  EXPECT_EQ(lines,
            "Reloaded: authorization nkey users;;Reloaded: authorization username;"
            "Reloaded: authorization password;Reloaded: authorization token;");
}

TEST(Plan, RefusesAllWhereOneNeedsARestart) {
  Options wanted;
  wanted.debug = true;
  wanted.port = 4223;
  EXPECT_EQ(Compare(Options(), wanted).Refusal(),
            "config reload not supported for Port: old=4222, new=4223");
}

TEST(Plan, TellsOfBlocksThatDiffer) {
  const auto read = [](const std::string& text) {
    FakeEnvironment environment(text);
    return *ReadConfig("main.conf", environment);
  };
  const ReadResult one = read("port: 1\ncluster { name: a, port: 6222 }\n");
  EXPECT_TRUE(CompareFiles(one, read("# same\ncluster { port = 6222; name \"a\" }\nlisten: 1\n"))
                  .changes.empty())
      << "the cluster's keys stand in another order, which is the same; listen is port";
  const Plan plan = CompareFiles(one, read("port: 1\ncluster { name: b, port: 6222 }\n"));
  ASSERT_EQ(plan.changes.size(), 1u);
  EXPECT_EQ(plan.changes[0].key, "cluster");
  EXPECT_EQ(plan.changes[0].reload, Reload::kHot);
}

TEST(Plan, ComparesWithWhatIsShownOfAServer) {
  Options wanted;
  wanted.debug = true;
  Described running = Describe(Options());
  EXPECT_EQ(Compare(running, wanted).changes.size(), 1u);
  running.erase("debug");  // an older server, which does not show it
  EXPECT_TRUE(Compare(running, wanted).changes.empty());
}

TEST(Plan, AgreesWithTheDocumentedKeys) {
  Described running = Describe(Options());
  for (auto& [key, text] : running) text += " before";
  const Plan plan = Compare(running, Options());
  ASSERT_EQ(plan.changes.size(), running.size());
  EXPECT_EQ(plan.changes.front().key, "server_name");
  for (const KeyInfo& key : AllKeys()) {
    const std::string name = (key.block.empty() ? "" : key.block + ".") + key.names.front();
    for (const Change& change : plan.changes) {
      // For operators the values decide; tests/integration/settings has such changes.
      if (change.key != name || key.increase_only || name == "operator") continue;
      EXPECT_EQ(key.hot, change.reload == kHot) << name;
    }
  }
}

}  // namespace
}  // namespace martlet::config
