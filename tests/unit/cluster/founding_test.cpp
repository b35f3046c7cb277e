// One server's decisions about founding, beside neighbours that the test plays.
#include "cluster/founding.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::cluster {
namespace {

using Verdict = Founding::Verdict;

/// Server "a" with store 1. Names, ids and addresses of servers are one letter.
class FoundingTest : public testing::Test {
 protected:
  /// Each server knows only which address is its own.
  static std::vector<ListedRoute> ListOf(std::string_view letters, const std::string& own) {
    std::vector<ListedRoute> routes;
    for (const char letter : letters) {
      const std::string address(1, letter);
      routes.push_back({address, address == own ? own : ""});
    }
    return routes;
  }

  StoreNotice& Meet(const std::string& name, std::string_view list = "abc") {
    kinds_[name] = Neighbour::Kind::kStore;
    return notices_[name] = {.store = static_cast<StoreId>(name[0]),
                             .replicates = true,
                             .named = true,
                             .routes = ListOf(list, name)};
  }
  void Meet(const std::string& name, Neighbour::Kind kind) { kinds_[name] = kind; }

  /// Steps until nothing changes, with a disk that works.
  void Pass(uint64_t ms) {
    std::vector<Neighbour> others;
    own_.routes = ListOf(list_, "a");
    for (const auto& [name, kind] : kinds_) {
      others.push_back({name, name, kind, notices_.contains(name) ? &notices_[name] : nullptr});
      for (ListedRoute& route : own_.routes) {
        if (route.address == name) route.server_id = name;
      }
    }
    for (const uint64_t step_ms : {uint64_t{0}, ms}) {
      founding_.Step(own_, others, now_ms_ += step_ms);
      while (founding_.TakeUnsaved()) {
        founding_.OnSaved();
        founding_.Step(own_, others, now_ms_);
      }
    }
  }

  void GrantOf(const std::string& name) { notices_[name].grant = {1, founding_.notice().round}; }

  std::string list_ = "abc";
  Founding::Own own_ = {.id = "a", .name = "a", .replicates = true, .named = true};
  Founding founding_{{.store = 1}, 7};
  std::map<std::string, Neighbour::Kind> kinds_;
  std::map<std::string, StoreNotice> notices_;
  uint64_t now_ms_ = 0;
};

TEST_F(FoundingTest, AloneItWaitsAndNamesTheOthers) {
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  EXPECT_TRUE(founding_.obstacle().starts_with("no answer from b, c. "));
}

TEST_F(FoundingTest, AMajorityWaitsForTheRest) {
  Meet("b");
  founding_.Want();
  Pass(60'000);
  EXPECT_FALSE(founding_.notice().asks);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  Meet("c");
  Pass(100);
  ASSERT_TRUE(founding_.notice().asks);
  GrantOf("b");
  GrantOf("c");
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kMember);
  EXPECT_TRUE(founding_.record().founds);
}

TEST_F(FoundingTest, AGrantForAnEarlierRoundDoesNotCount) {
  Meet("b");
  Meet("c");
  Pass(300);
  GrantOf("b");
  GrantOf("c");
  kinds_.clear();
  Pass(0);
  Meet("c", Neighbour::Kind::kStore);
  Meet("b", Neighbour::Kind::kStore);
  Pass(300);
  EXPECT_EQ(founding_.notice().round, 2U);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
}

TEST_F(FoundingTest, WithDifferentListsAllMustAnswer) {
  Meet("b", "ab");
  Pass(60'000);
  EXPECT_FALSE(founding_.notice().asks);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  Meet("c", "a");
  Pass(100);
  GrantOf("b");
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  GrantOf("c");
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kMember);
}

TEST_F(FoundingTest, WithoutRoutesItIsASingleHolderAndFoundsNothing) {
  list_ = "";
  founding_.Want();
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  EXPECT_EQ(founding_.obstacle(), "no other server with JetStream is connected");
}

TEST_F(FoundingTest, TwoServersWithJetStreamFoundOnlyForReplicas) {
  Meet("b");
  Meet("c", Neighbour::Kind::kPlain);
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  EXPECT_FALSE(founding_.notice().asks);
  founding_.Want();
  Pass(0);
  GrantOf("b");
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kMember);
}

TEST_F(FoundingTest, StreamsOrAMissingNameKeepTheSingleHolder) {
  Meet("b");
  Meet("c").has_streams = true;
  Pass(60'000);
  Meet("c").named = false;
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  EXPECT_EQ(founding_.record(), StoreRecord{.store = 1});
}

TEST_F(FoundingTest, AWishThatANatsServerRefusedIsForgotten) {
  own_.has_streams = true;
  Meet("b");
  Meet("c", Neighbour::Kind::kForeign);
  founding_.Want();
  Pass(1000);
  EXPECT_EQ(founding_.obstacle(), "server c is a nats-server with JetStream");
  Meet("c");
  Pass(1000);
  EXPECT_FALSE(founding_.notice().asks);
}

TEST_F(FoundingTest, BesideOneWhoRemembersAHolderItWaits) {
  Meet("b").awaits = "c";
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  EXPECT_FALSE(founding_.notice().asks);
  EXPECT_EQ(founding_.obstacle(),
            "server c has the streams and is not connected, as b remembers. If it is gone for "
            "good, run 'martlet jetstream confirm STORE_DIR --without-missing' on b and restart "
            "that server: the cluster then begins without streams");
}

TEST_F(FoundingTest, AnEmptySeedWaitsForAnyOtherServer) {
  list_ = "a";
  const auto verdict = [&](bool is_empty, bool may_be_alone) {
    own_.is_empty = is_empty;
    own_.may_be_alone = may_be_alone;
    Pass(60'000);
    return founding_.verdict();
  };
  EXPECT_EQ(verdict(false, false), Verdict::kSingleHolder);
  EXPECT_EQ(verdict(true, true), Verdict::kSingleHolder);
  EXPECT_EQ(verdict(true, false), Verdict::kWait);
  own_.named = false;
  EXPECT_EQ(verdict(true, false), Verdict::kWait);
  Meet("b", Neighbour::Kind::kPlain);
  EXPECT_EQ(verdict(true, false), Verdict::kSingleHolder);
}

TEST_F(FoundingTest, ANewHolderFoundsWithTheThirdNamedServer) {
  list_ = "a";
  own_.has_streams = own_.is_new_holder = true;
  Meet("b", "a").awaits = "a";
  Meet("c", "a").named = false;
  Pass(60'000);
  Meet("c", "a").has_streams = true;
  Pass(60'000);
  Meet("c", "ad");
  Pass(60'000);
  EXPECT_EQ(founding_.record(), StoreRecord{.store = 1});
  Meet("c", "a");
  Pass(100);
  ASSERT_TRUE(founding_.notice().asks && founding_.notice().wanted);
  GrantOf("b");
  GrantOf("c");
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kMember);
}

TEST_F(FoundingTest, AnEarlierHolderFoundsOnlyOnRequest) {
  own_.has_streams = true;
  Meet("b");
  Meet("c");
  Pass(60'000);
  EXPECT_FALSE(founding_.notice().asks);
}

TEST_F(FoundingTest, WithConfirmationTwoServersOfOneSeedWaitForAThird) {
  list_ = "a";
  own_.is_empty = own_.confirms_stores = true;
  Meet("b", "a");
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  own_.skips_missing = true;
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  own_.skips_missing = false;
  Meet("c", "a");
  Pass(100);
  EXPECT_TRUE(founding_.notice().asks);
}

TEST_F(FoundingTest, WithConfirmationAHolderIsKnownByItsStoreAndNotItsName) {
  list_ = "ab";
  own_.is_empty = true;
  StoreNotice& b = Meet("b", "ab");
  b.awaits = "a";
  b.awaits_lineage = 5;
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  own_.confirms_stores = true;
  Pass(60'000);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  own_.copies.lineage = 5;
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
}

TEST_F(FoundingTest, AGrantIsShownWhenDurableAndEndsOnlyWithItsRound) {
  StoreNotice& b = Meet("b");
  b.round = 2;
  b.asks = true;
  const Neighbour others[] = {{"b", "b", Neighbour::Kind::kStore, &b}};
  founding_.Step(own_, others, 0);
  EXPECT_EQ(founding_.notice().grant, Grant());
  ASSERT_TRUE(founding_.TakeUnsaved());
  founding_.OnSaved();
  b.round = 1;  // as an earlier process has said
  b.asks = false;
  Pass(0);
  EXPECT_EQ(founding_.notice().grant, (Grant{'b', 2}));
  kinds_.clear();
  Pass(60'000);
  EXPECT_TRUE(founding_.is_stuck());
  Meet("b").round = 2;
  Pass(0);
  EXPECT_EQ(founding_.notice().grant, Grant());
}

TEST_F(FoundingTest, ItJoinsOneClusterButNoneOfTwo) {
  own_.has_streams = true;
  Meet("b").cluster = 5;
  Meet("c").cluster = 6;
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kWait);
  kinds_.erase("c");
  Pass(0);
  EXPECT_EQ(founding_.record(), (StoreRecord{.store = 1, .cluster = 5}));
}

TEST_F(FoundingTest, ABuildWithoutReplicationWritesNothing) {
  own_.replicates = false;
  Pass(0);
  EXPECT_EQ(founding_.verdict(), Verdict::kSingleHolder);
  Meet("b").asks = true;
  Pass(1000);
  Meet("b").cluster = 5;
  Pass(1000);
  EXPECT_EQ(founding_.record(), StoreRecord{.store = 1});
}

}  // namespace
}  // namespace martlet::cluster
