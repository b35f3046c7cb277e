#include "session/interest/group_announcer.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "subject/group_name.h"

namespace martlet::session {
namespace {

// Names have a slash for the separator.
class ToldPeer final : public GroupAnnouncer {
 public:
  using GroupAnnouncer::FoldedFilters;
  using GroupAnnouncer::Repeats;
  using Texts = std::vector<std::string>;

  explicit ToldPeer(Repeats repeats) : GroupAnnouncer(repeats, false) {}

  Texts Want(std::string name, uint32_t weight) {
    std::ranges::replace(name, '/', subject::kGroupSeparator);
    told_[name] = weight;
    Announce({.subject = "a", .queue = name, .weight = weight});
    return std::exchange(lines_, {});
  }
  Texts Hear(std::string_view argument) {
    OnGroupsLine(argument, [&](std::string_view) { lines_.emplace_back("answer"); });
    return std::exchange(lines_, {});
  }

 private:
  void WriteLine(const Line& line) override {
    lines_.push_back(std::string(line.queue) + " " + std::to_string(line.weight));
    std::ranges::replace(lines_.back(), subject::kGroupSeparator, '/');
  }
  void ForEachTold(absl::FunctionRef<void(const Line&)> each) override {
    for (const auto& [name, weight] : told_) {
      if (weight != 0) each({.subject = "a", .queue = name, .weight = weight});
    }
  }

  std::map<std::string, uint32_t> told_;
  Texts lines_;
};

TEST(GroupAnnouncer, AnotherKindOfPeerIsToldTheSum) {
  ToldPeer peer(ToldPeer::Repeats::kIfWeightChanges);
  EXPECT_EQ(peer.Want("q/A/", 2), ToldPeer::Texts{"q 2"});
  EXPECT_EQ(peer.Want("q/", 3), ToldPeer::Texts{"q 5"});
  EXPECT_EQ(peer.Want("q/", 3), ToldPeer::Texts{});
  EXPECT_EQ(peer.FoldedFilters(0), 1U);
  EXPECT_EQ(peer.Want("q/A/", 0), ToldPeer::Texts{"q 3"});
  EXPECT_EQ(peer.Want("q/", 0), ToldPeer::Texts{"q 0"});
  EXPECT_EQ(peer.FoldedFilters(0), 0U);
}

TEST(GroupAnnouncer, AGatewayHearsOfTheFirstAndTheLast) {
  ToldPeer peer(ToldPeer::Repeats::kIfPresenceChanges);
  EXPECT_EQ(peer.Want("q/A/", 1), ToldPeer::Texts{"q 1"});
  EXPECT_EQ(peer.Want("q/B/", 1), ToldPeer::Texts{});
  EXPECT_EQ(peer.Want("q/A/", 0), ToldPeer::Texts{});
  EXPECT_EQ(peer.Want("q/B/", 0), ToldPeer::Texts{"q 0"});
}

TEST(GroupAnnouncer, TheNewFormComesBeforeTheOldOneEnds) {
  ToldPeer peer(ToldPeer::Repeats::kAlways);
  peer.Want("q/A/", 2);
  EXPECT_EQ(peer.Hear("groups apart"), (ToldPeer::Texts{"answer", "q/A/ 2", "q 0"}));
  EXPECT_EQ(peer.Hear("groups apart"), ToldPeer::Texts{});
  EXPECT_EQ(peer.Want("q", 1), ToldPeer::Texts{"q 1"});
  EXPECT_EQ(peer.Hear("groups together"), (ToldPeer::Texts{"q 3", "q/A/ 0"}));
  EXPECT_EQ(peer.Want("q/A/", 0), ToldPeer::Texts{"q 1"});
}

}  // namespace
}  // namespace martlet::session
