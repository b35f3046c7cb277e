#include "cluster/introductions.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

constexpr char kIntroducer[] = R"("martlet_checks":1)";
using HostsByTeller = std::map<std::string, std::vector<std::string>>;

Settings GuardedWith(const std::vector<std::string>& hosts) {
  Settings settings = Plain();
  settings.is_guarded = true;
  for (const std::string& host : hosts) settings.routes.push_back(Route("nats://" + host + ":1"));
  return settings;
}

void JoinFrom(Script& script, LinkId link, const char* name, const std::string& address,
              const char* more = kIntroducer) {
  script.Accept(link, address);
  script.Hear(link, ConnectOf(name));
  script.Hear(link, InfoOf(name, more));
}

Lines ListsSent(Script& script) {
  Lines lines = script.TakeActions();
  std::erase_if(lines, [](const std::string& line) { return line.find(" hosts") == line.npos; });
  return lines;
}

std::string ListOf(const std::string& hosts, const std::string& more = "") {
  return R"(INFO {"martlet_introduces":true,"martlet_hosts":[)" + hosts + "]" + more + "}";
}

TEST(Introductions, AGuardedServerVouchesOnlyForThoseThatItLists) {
  Script script(GuardedWith({"10.0.0.2", "pod"}));
  JoinFrom(script, 5, "B", "10.0.0.2");
  EXPECT_EQ(ListsSent(script), Lines{"#5 > INFO hosts 10.0.0.2 pod"});
  script.Hear(5, ListOf(R"("10.0.0.3")"));
  script.Take();
  JoinFrom(script, 6, "C", "10.0.0.3");
  EXPECT_EQ(ListsSent(script), Lines{"#6 > INFO hosts 10.0.0.2 pod"});
  JoinFrom(script, 7, "D", "10.0.0.4", /*more=*/"");  // a nats-server
  EXPECT_EQ(ListsSent(script), Lines{});
}

TEST(Introductions, AnOpenServerVouchesForAllToWhoeverAsks) {
  Script script(Plain());
  JoinFrom(script, 5, "B", "10.0.0.2");
  JoinFrom(script, 6, "C", "10.0.0.3");
  EXPECT_EQ(ListsSent(script), Lines{});
  script.Hear(6, ListOf(""));
  EXPECT_EQ(ListsSent(script), Lines{"#6 > INFO hosts 10.0.0.2 10.0.0.3"});
}

TEST(Introductions, AListReplacesGossipAndOutlivesItsTellerAndAnUpgrade) {
  const Settings settings = GuardedWith({"10.0.0.2"});
  Script script(settings);
  JoinFrom(script, 5, "B", "10.0.0.2");
  script.Hear(5, InfoOf("C", R"("ip":"nats-route://10.0.0.3:1/")"));
  EXPECT_EQ(script.mesh().guests().announced, (HostsByTeller{{"10.0.0.2", {"10.0.0.3"}}}));
  script.Hear(5, ListOf(R"("10.0.0.4")"));
  script.Hear(5, InfoOf("E", R"("ip":"nats-route://10.0.0.5:1/")"));
  script.Hear(5, "[FIN]");
  script.Suspend();
  script.Resume(settings);
  EXPECT_EQ(script.mesh().guests().announced, (HostsByTeller{{"10.0.0.2", {"10.0.0.4"}}}));
}

TEST(Introductions, GossipAboutAListedServerEndsWithItsRoute) {
  Script script(GuardedWith({"10.0.0.2", "10.0.0.3"}));
  JoinFrom(script, 5, "B", "10.0.0.2", /*more=*/"");
  script.Hear(5, InfoOf("C", R"("ip":"nats-route://10.0.0.3:1/")"));
  JoinFrom(script, 6, "C", "10.0.0.3");
  script.Hear(6, "[FIN]");
  EXPECT_EQ(script.mesh().guests().announced, (HostsByTeller{{"10.0.0.2", {}}}));
}

TEST(Introductions, TheListOfAListedServerIsPassedOnWhileThatIsDown) {
  Script script(GuardedWith({"10.0.0.2"}));
  JoinFrom(script, 5, "B", "10.0.0.2");
  JoinFrom(script, 6, "C", "10.0.0.3");
  JoinFrom(script, 7, "D", "10.0.0.4");
  script.Hear(5, ListOf(R"("pod")"));
  script.Hear(7, ListOf(R"("stranger")"));
  script.Take();
  script.Hear(7, "[FIN]");
  EXPECT_EQ(ListsSent(script), Lines{});
  script.Hear(5, "[FIN]");
  EXPECT_EQ(ListsSent(script), Lines{"#6 > INFO hosts pod 10.0.0.2"});
  JoinFrom(script, 8, "B2", "10.0.0.2");
  script.Take();
  script.Hear(8, ListOf(""));
  EXPECT_EQ(ListsSent(script), (Lines{"#8 > INFO hosts 10.0.0.2", "#6 > INFO hosts 10.0.0.2"}));
}

TEST(Introductions, AListIsPassedOnForADay) {
  Script script(GuardedWith({"10.0.0.2"}));
  JoinFrom(script, 5, "B", "10.0.0.2");
  JoinFrom(script, 6, "C", "10.0.0.3");
  script.Hear(5, ListOf(R"("pod")"));
  script.Hear(5, "[FIN]");
  script.Take();
  script.Pass(uint64_t{24} * 3'600'000);
  script.Accept(7, "10.0.0.4");
  EXPECT_EQ(ListsSent(script), Lines{"#6 > INFO hosts 10.0.0.2"});
}

TEST(Introductions, FewerGuestsHereOrOnAPeerPutTheLinksInDoubt) {
  Script script(GuardedWith({"10.0.0.2", "10.0.0.3"}));
  JoinFrom(script, 5, "B", "10.0.0.2");
  JoinFrom(script, 6, "C", "127.0.0.1");
  script.Take();
  script.Reload(GuardedWith({"10.0.0.2", "10.0.0.3", "10.0.0.4"}));
  EXPECT_EQ(script.mesh().TakeDoubtful(), Lines{});
  script.Take();
  script.Reload(GuardedWith({"10.0.0.3"}));
  EXPECT_EQ(script.mesh().TakeDoubtful(), Lines{"10.0.0.2"});
  EXPECT_EQ(ListsSent(script),
            (Lines{"#5 > INFO fewer hosts 10.0.0.3", "#6 > INFO fewer hosts 10.0.0.3"}));
  script.Hear(6, ListOf("", R"(,"martlet_narrowed":true)"));
  EXPECT_EQ(script.mesh().TakeDoubtful(), Lines{"10.0.0.2"});
}

TEST(Introductions, AfterFewerGuestsWhoIsDialledOnGossipIsInDoubt) {
  Script script(GuardedWith({"10.0.0.2", "10.0.0.3"}));
  JoinFrom(script, 5, "B", "10.0.0.2");
  script.Reload(GuardedWith({"10.0.0.2"}));
  EXPECT_EQ(script.mesh().TakeDoubtful(), Lines{"10.0.0.2"});
  script.Hear(5, InfoOf("C", R"("ip":"nats-route://10.0.0.3:1/")"));
  script.Dialed(6);
  script.Hear(6, InfoOf("C", kIntroducer));
  EXPECT_EQ(script.mesh().TakeDoubtful(), Lines{"10.0.0.3"});
}

}  // namespace
}  // namespace martlet::cluster
