#include "leaf/remotes/accepted_links.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::leaf {
namespace {

LinkUp FromLeaf(LinkId link, const std::string& name = "L") {
  LinkUp up;
  up.link = link;
  up.account = "A";
  up.peer_name = name;
  up.peer_cluster = "LC";
  up.peer_account = "$G";
  return up;
}

// The link that is closed for it, or 0.
LinkId Replaced(AcceptedLinks& links, const LinkUp& up) {
  Actions out;
  links.OnUp(up, 0, out);
  return out.empty() ? 0 : std::get<CloseLink>(out.front()).link;
}

TEST(AcceptedLinks, TheNewerWinsInWhicheverOrderTheyAreReported) {
  AcceptedLinks links;
  EXPECT_EQ(Replaced(links, FromLeaf(5)), 0U);
  EXPECT_EQ(Replaced(links, FromLeaf(7)), 5U);
  EXPECT_EQ(Replaced(links, FromLeaf(6)), 6U);
  links.OnClosed(5);
  links.OnClosed(6);
  EXPECT_EQ(Replaced(links, FromLeaf(8)), 7U);
  links.OnClosed(7);
  links.OnClosed(8);
  EXPECT_EQ(Replaced(links, FromLeaf(9)), 0U);
}

TEST(AcceptedLinks, AnyOtherNameMakesAnotherLeaf) {
  AcceptedLinks links;
  LinkId id = 1;
  Replaced(links, FromLeaf(id));
  for (auto name :
       {&LinkUp::account, &LinkUp::peer_name, &LinkUp::peer_cluster, &LinkUp::peer_account}) {
    LinkUp up = FromLeaf(++id);
    up.*name += "2";
    EXPECT_EQ(Replaced(links, up), 0U);
  }
  EXPECT_EQ(Replaced(links, FromLeaf(++id, "")), 0U);
  EXPECT_EQ(Replaced(links, FromLeaf(++id, "")), 0U);
}

TEST(AcceptedLinks, OnlyReplacementsInQuickSuccessionAreReported) {
  for (const uint64_t pause_ms : {1000U, 60'000U}) {
    AcceptedLinks links;
    Actions out;
    for (LinkId id = 1; id <= 20; ++id) {
      links.OnUp(FromLeaf(id), id * pause_ms, out);
      links.OnClosed(id - 1);
    }
    EXPECT_EQ(out.size(), pause_ms == 1000 ? 20U : 19U);
  }
}

TEST(AcceptedLinks, AClusterCountsUntilItsLastLeafIsGone) {
  AcceptedLinks links;
  for (LinkId id = 1; id <= 10'000; ++id) Replaced(links, FromLeaf(id, std::to_string(id)));
  for (LinkId id = 1; id < 10'000; ++id) links.OnClosed(id);
  EXPECT_TRUE(links.HasLeafOf("A", "LC"));
  EXPECT_FALSE(links.HasLeafOf("B", "LC"));
  links.OnClosed(10'000);
  EXPECT_FALSE(links.HasLeafOf("A", "LC"));
  EXPECT_EQ(links.size(), 0U);
}

TEST(AcceptedLinks, AHubThatHasConnectedIsNoLeaf) {
  AcceptedLinks links;
  LinkUp up = FromLeaf(1);
  up.is_spoke = true;
  Replaced(links, up);
  EXPECT_FALSE(links.HasLeafOf("A", "LC"));
}

}  // namespace
}  // namespace martlet::leaf
