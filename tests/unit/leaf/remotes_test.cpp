#include "leaf/remotes/remotes.h"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::leaf {
namespace {

using Lines = std::vector<std::string>;

/// A leaf with one remote, whose actions are noted as lines. Debug lines are left out.
class RemotesTest : public testing::Test {
 protected:
  RemotesTest() { Use({"nats-leaf://10.0.0.1:7422"}); }

  LeafRemoteOptions& remote() { return options_.leafnodes.remotes.front(); }
  void Use(Lines urls) {
    options_.leafnodes.remotes.assign(1, {});
    remote().urls = std::move(urls);
    remote().no_randomize = true;
  }

  Lines Configure() {
    remotes_->Configure(options_, now_ms_, out_);
    return Take();
  }
  Lines Fail() {
    remotes_->OnDialFailed({dial_, "refused"}, now_ms_, out_);
    return Take();
  }
  Solicitation Connect() {
    Solicitation solicitation = remotes_->OnDialed({dial_, ++link_}).value_or(Solicitation());
    id_ = solicitation.remote;
    return solicitation;
  }
  Lines Give(const Event& event) {
    remotes_->OnEvent(event, now_ms_, out_);
    return Take();
  }
  Lines Up() { return Give(LinkUp{link_, id_, "$G", "H1", "H", "A"}); }
  Lines Lose(Refusal refusal = Refusal::kNone) { return Give(LinkClosed{link_, id_, refusal}); }
  Lines AtNextTimer() {
    now_ms_ = std::max(now_ms_, remotes_->NextTimer());
    remotes_->OnTimer(now_ms_, out_);
    return Take();
  }
  /// Returns what the next binary does first.
  Lines Upgrade(bool keeps_link = false) {
    remotes_->Stop(out_);
    if (!keeps_link) Lose();
    handover::Writer record;
    remotes_->Export(now_ms_, record);
    handover::Failure failure;
    handover::Reader reader(record.bytes(), failure);
    remotes_.emplace(2).Import(reader, options_, now_ms_, out_);
    EXPECT_EQ(failure.reason, "");
    id_ = FirstRemoteId(0);
    if (keeps_link) remotes_->Keep(LinkUp{link_, id_, "$G", "H1", "H", "A"}, now_ms_, out_);
    return Configure();
  }
  uint64_t delay_ms() const { return remotes_->NextTimer() - now_ms_; }

  Lines Take() {
    Lines lines;
    for (const Action& action : std::exchange(out_, {})) {
      if (const auto* read = std::get_if<ReadCredentials>(&action)) {
        dial_ = read->dial;
        lines.push_back("read " + read->path);
      } else if (const auto* name = std::get_if<cluster::Resolve>(&action)) {
        dial_ = name->dial;
        lines.push_back("resolve " + name->host + ":" + std::to_string(name->port));
      } else if (const auto* connect = std::get_if<cluster::Connect>(&action)) {
        dial_ = connect->dial;
        timeout_ms_ = connect->timeout_ms;
        lines.push_back("connect " + connect->to.ip);
      } else if (const auto* close = std::get_if<CloseLink>(&action)) {
        lines.push_back((close->why == CloseLink::Why::kLoop ? "loop " : "close ") +
                        std::to_string(close->link));
      } else if (const auto* bar = std::get_if<cluster::BarLeaders>(&action)) {
        lines.push_back((bar->on ? "bar " : "allow ") + bar->account);
      } else if (const auto* line = std::get_if<cluster::LogLine>(&action)) {
        if (line->level != base::LogLevel::kDebug) lines.push_back(line->text);
      } else {
        lines.emplace_back("abandon");
      }
    }
    return lines;
  }

  Options options_;
  std::optional<Remotes> remotes_{1};
  Actions out_;
  uint64_t now_ms_ = 1000;
  uint64_t timeout_ms_ = 0;
  cluster::DialId dial_ = 0;
  LinkId link_ = 0;
  RemoteId id_ = 0;
};

std::string FailureLine(int attempt, const std::string& error = "refused") {
  return "Error trying to connect as leafnode to remote server \"10.0.0.1:7422\" (attempt " +
         std::to_string(attempt) + "): " + error;
}

TEST_F(RemotesTest, TriesTheUrlsInTurnWithDelaysThatVaryButDoNotGrow) {
  Use({"nats://10.0.0.1:7422", "nats://10.0.0.2:7422"});
  EXPECT_EQ(Configure(), Lines{"connect 10.0.0.1"});
  std::set<uint64_t> delays;
  for (int attempt = 2; attempt < 30; ++attempt) {
    Fail();
    delays.insert(delay_ms());
    EXPECT_EQ(AtNextTimer(), Lines{attempt % 2 == 0 ? "connect 10.0.0.2" : "connect 10.0.0.1"});
  }
  EXPECT_GT(delays.size(), 10U);
  EXPECT_GE(*delays.begin(), 1000U);
  EXPECT_LT(*delays.rbegin(), 2000U);
}

TEST_F(RemotesTest, AfterAnUpgradeItReturnsToItsHubAtOnceAndKnowsTheOthers) {
  Configure();
  Connect();
  Up();
  Give(UrlsCame{id_, {"10.0.0.2:7422", "10.0.0.3:7422"}, {}});
  EXPECT_EQ(Upgrade(), Lines{"connect 10.0.0.1"});
  Fail();
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.2"});
  Connect();
  Up();
  EXPECT_EQ(Upgrade(), Lines{"connect 10.0.0.2"});
}

TEST_F(RemotesTest, ARemoteWhoseLinkHasStayedIsNotDialledUntilThatEnds) {
  Use({"nats://10.0.0.1:7422", "nats://10.0.0.2:7422"});
  Configure();
  Fail();
  ASSERT_EQ(AtNextTimer(), Lines{"connect 10.0.0.2"});
  Connect();
  Up();
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(Upgrade(/*keeps_link=*/true), Lines{});
    EXPECT_EQ(remotes_->NextTimer(), UINT64_MAX);
    EXPECT_TRUE(remotes_->States(now_ms_).at(0).is_connected);
  }
  EXPECT_EQ(Upgrade(), Lines{"connect 10.0.0.2"});
}

TEST_F(RemotesTest, LeadersStayBarredOverAnUpgradeUntilTheLinkIsUp) {
  remote().migrate_leaders = true;
  Configure();
  Fail();
  ASSERT_EQ(AtNextTimer(), Lines{"bar $G"});
  EXPECT_EQ(Upgrade(), (Lines{"bar $G", "connect 10.0.0.1"}));
  Connect();
  EXPECT_EQ(Up(), Lines{"allow $G"});
}

TEST_F(RemotesTest, LeavesSpreadOverTheUrls) {
  Use({"nats://10.0.0.1:7422", "nats://10.0.0.2:7422", "nats://10.0.0.3:7422"});
  remote().no_randomize = false;
  std::set<std::string> first;
  for (uint64_t seed = 0; seed < 30; ++seed) {
    Remotes(seed).Configure(options_, 0, out_);
    first.insert(Take().at(0));
  }
  EXPECT_EQ(first.size(), 3U);
}

TEST_F(RemotesTest, ReportsTheFirstFailureAtTheStartAndEachAfterALoss) {
  Configure();
  EXPECT_EQ(Fail(), Lines{FailureLine(1)});
  AtNextTimer();
  EXPECT_EQ(Fail(), Lines{});
  AtNextTimer();
  Connect();
  Lose();
  for (const int attempt : {1, 2}) {
    AtNextTimer();
    EXPECT_EQ(Fail(), Lines{FailureLine(attempt)});
  }
}

TEST_F(RemotesTest, WaitsLongerAfterARefusal) {
  Configure();
  for (const auto& [refusal, ms] :
       {std::pair(Refusal::kNone, 1000U), std::pair(Refusal::kVersion, 6000U),
        std::pair(Refusal::kSameCluster, 31'000U), std::pair(Refusal::kPermissions, 31'000U),
        std::pair(Refusal::kLoop, 31'000U)}) {
    Connect();
    Lose(refusal);
    EXPECT_GE(delay_ms(), ms);
    EXPECT_LT(delay_ms(), ms + (refusal == Refusal::kLoop ? 1000 : 1));
    AtNextTimer();
  }
}

TEST_F(RemotesTest, DiscoveredAddressesComeFirstWithTheUserTlsAndNameOfTheConfigured) {
  Use({"tls://u:p@hub.test:7422"});
  EXPECT_EQ(Configure(), Lines{"resolve hub.test:7422"});
  remotes_->OnResolved({dial_, {{"10.0.0.1", 7422}}, ""}, now_ms_, out_);
  EXPECT_EQ(Take(), Lines{"connect 10.0.0.1"});
  EXPECT_EQ(Connect().tls_hosts, Lines{"hub.test"});
  const Lines log =
      Give(UrlsCame{id_, {"hub.test:7422", "x@y:1", "y", "y:1/z", "10.0.0.2:7"}, {"10.0.0.9:80"}});
  EXPECT_TRUE(log.at(0).starts_with("Ignoring 3 of the addresses"));
  Lose();
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.2"});
  const Solicitation second = Connect();
  EXPECT_EQ(second.url.String(), "tls://u:p@10.0.0.2:7");
  EXPECT_EQ(second.tls_hosts, (Lines{"hub.test", "10.0.0.2"}));
  Lose();
  EXPECT_EQ(AtNextTimer(), Lines{"resolve hub.test:7422"});
}

TEST_F(RemotesTest, WebsocketsDiscoverWebsockets) {
  Use({"wss://10.0.0.1:443/path"});
  Configure();
  Connect();
  Give(UrlsCame{id_, {"10.0.0.2:7422"}, {"10.0.0.3:443"}});
  Lose();
  AtNextTimer();
  EXPECT_EQ(Connect().url.String(), "wss://10.0.0.3:443");
}

TEST_F(RemotesTest, DiscoveredAddressesCanBeIgnored) {
  remote().ignore_discovered = true;
  Configure();
  Connect();
  Give(UrlsCame{id_, {"10.0.0.2:7422"}, {}});
  Lose();
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.1"});
}

TEST_F(RemotesTest, HubsThatRefuseDoNotKeepAnotherFromItsTurn) {
  Use({"nats://10.0.0.1:7422", "nats://10.0.0.9:7422"});
  Lines tried = Configure();
  for (int i = 0; i < 4; ++i) {
    Connect();
    Give(UrlsCame{id_, {"10.0.0.1:7422", "10.0.0.2:7422", "10.0.0.3:7422"}, {}});
    Lose();
    tried.push_back(AtNextTimer().at(0));
  }
  EXPECT_EQ(tried.back(), "connect 10.0.0.9");
}

TEST_F(RemotesTest, ReadsTheCredentialsForEachAttemptAndReportsWhatFailsNext) {
  remote().credentials_file = "a.creds";
  EXPECT_EQ(Configure(), Lines{"read a.creds"});
  remotes_->OnCredentials({dial_, "", "", "missing"}, now_ms_, out_);
  EXPECT_EQ(Take(), Lines{FailureLine(1, "missing")});
  EXPECT_EQ(AtNextTimer(), Lines{"read a.creds"});
  remotes_->OnCredentials({dial_, "old", "S1", ""}, now_ms_, out_);
  Take();
  EXPECT_EQ(Fail(), Lines{FailureLine(2)});
  AtNextTimer();
  remotes_->OnCredentials({dial_, "new", "S2", ""}, now_ms_, out_);
  const Solicitation solicitation = Connect();
  EXPECT_EQ(solicitation.jwt + solicitation.seed, "newS2");
}

TEST_F(RemotesTest, WithAProxyOnlyTheProxyIsLookedUp) {
  Use({"nats://hub.test:7422"});
  remote().proxy.url = "https://proxy.test";
  remote().proxy.timeout = std::chrono::seconds(7);
  EXPECT_EQ(Configure(), Lines{"resolve proxy.test:443"});
  remotes_->OnResolved({dial_, {{"10.0.0.8", 443}}, ""}, now_ms_, out_);
  EXPECT_EQ(Take(), Lines{"connect 10.0.0.8"});
  EXPECT_EQ(timeout_ms_, 7000U);
  EXPECT_EQ(Connect().url.host, "hub.test:7422");
}

TEST_F(RemotesTest, AReloadLeavesAnUnchangedRemoteAloneAndTellsItsNewPlace) {
  Configure();
  const cluster::DialId first = dial_;
  options_.leafnodes.remotes.push_back(remote());
  remote().urls = {"nats://10.0.0.2:7422"};
  EXPECT_EQ(Configure(), Lines{"connect 10.0.0.2"});
  dial_ = first;
  EXPECT_EQ(Connect().index, 1U);
  options_.leafnodes.remotes.clear();
  EXPECT_EQ(Configure(), (Lines{"close 1", "abandon"}));
  Lose();
  EXPECT_EQ(remotes_->NextTimer(), UINT64_MAX);
}

TEST_F(RemotesTest, OneThatReplacesALinkOfItsAccountWaitsForItsEnd) {
  options_.leafnodes.reconnect = std::chrono::seconds(2);
  Configure();
  Connect();
  Up();
  Use({"nats://10.0.0.2:7422"});
  options_.leafnodes.remotes.push_back(remote());
  remote().urls = {"nats://10.0.0.3:7422"};
  remote().account = "OTHER";
  EXPECT_EQ(Configure(), (Lines{"close 1", "connect 10.0.0.3"}));
  EXPECT_EQ(remotes_->NextTimer(), UINT64_MAX);
  Lose();
  EXPECT_EQ(delay_ms(), 2000U);
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.2"});
  Connect();
  Lose(Refusal::kLoop);  // the hub may still have had the old link
  EXPECT_LT(delay_ms(), 4000U);
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.2"});
  Connect();
  Lose(Refusal::kLoop);
  EXPECT_GE(delay_ms(), 32'000U);
}

TEST_F(RemotesTest, OneThatIsEnabledAgainWaitsForTheEndOfItsOldLink) {
  Configure();
  Connect();
  remote().disabled = true;
  EXPECT_EQ(Configure(), Lines{"close 1"});
  EXPECT_TRUE(remotes_->States(now_ms_).empty());
  remote().disabled = false;
  EXPECT_EQ(Configure(), Lines{});
  Up();
  EXPECT_FALSE(remotes_->States(now_ms_).at(0).is_connected);
  Lose();
  EXPECT_EQ(AtNextTimer(), Lines{"connect 10.0.0.1"});
}

TEST_F(RemotesTest, OnlySwitchingCompressionOnOrOffTakesNewLinks) {
  Configure();
  Connect();
  Give(LinkUp{50, 0, "$G", "L", "L", "$G"});
  remote().compression = options_.leafnodes.compression = "s2_best";
  EXPECT_EQ(Configure(), Lines{});
  remote().compression = "off";
  EXPECT_EQ(Configure(), Lines{"close 1"});
  options_.leafnodes.compression = "off";
  EXPECT_EQ(Configure(), Lines{"close 50"});
}

TEST_F(RemotesTest, AHubThatIsAlsoALeafOfTheAccountIsALoop) {
  Configure();
  Give(LinkUp{50, 0, "OTHER", "H2", "H", "A"});
  Connect();
  EXPECT_EQ(Up(), Lines{});
  Lose();
  Give(LinkUp{51, 0, "$G", "H2", "H", "A"});
  AtNextTimer();
  Connect();
  EXPECT_EQ(Up(), Lines{"loop 2"});
}

TEST_F(RemotesTest, DialsNoMoreInLameDuckMode) {
  Configure();
  remotes_->Stop(out_);
  EXPECT_EQ(Take(), Lines{"abandon"});
  EXPECT_FALSE(remotes_->OnDialed({dial_, 1}).has_value());
  Use({"nats://10.0.0.2:7422"});
  EXPECT_EQ(Configure(), Lines{});
  EXPECT_EQ(remotes_->NextTimer(), UINT64_MAX);
}

TEST_F(RemotesTest, TheSystemAccountOfAClusterWaitsForTheRoutes) {
  options_.cluster.port = 6222;
  remote().account = options_.system_account;
  EXPECT_EQ(Configure(), Lines{});
  EXPECT_EQ(delay_ms(), 250U);
}

TEST_F(RemotesTest, BarsLeadersAfterTheDelayUntilTheLinkIsBack) {
  options_.leafnodes.reconnect = std::chrono::seconds(10);
  remote().migrate_leaders = true;
  remote().migrate_delay = std::chrono::seconds(15);
  Configure();
  Connect();
  Up();
  Lose();
  AtNextTimer();
  Fail();
  EXPECT_EQ(AtNextTimer(), Lines{"bar $G"});
  EXPECT_EQ(remotes_->States(now_ms_).at(0).down_ms, 15'000U);
  EXPECT_EQ(remotes_->States(now_ms_).at(0).error, "refused");
  AtNextTimer();
  Connect();
  EXPECT_EQ(Up(), Lines{"allow $G"});
  Lose(Refusal::kLoop);
  EXPECT_EQ(AtNextTimer(), Lines{"bar $G"});
  options_.leafnodes.remotes.clear();
  EXPECT_EQ(Configure(), Lines{"allow $G"});
}

}  // namespace
}  // namespace martlet::leaf
