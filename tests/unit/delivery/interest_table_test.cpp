#include "leaf/interest_table.h"

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"

namespace martlet::leaf {
namespace {

using Known = std::map<std::pair<std::string, std::string>, uint32_t>;

// Holds the peer to the protocol: nats-server counts a repeated LS+ twice.
struct Peer final : InterestTable::Listener {
  Peer(bool spoke, bool isolated, uint64_t its_origin)
      : Listener(spoke, isolated, its_origin),
        is_spoke(spoke),
        is_isolated(isolated),
        origin(its_origin) {}
  void Tell(std::string_view subject, std::string_view queue, uint32_t weight) override {
    const Known::key_type key(subject, queue);
    EXPECT_NE(known.contains(key) ? known[key] : 0, weight) << subject << " " << queue;
    known[key] = weight;
    order.emplace_back(subject);
    if (weight == 0) known.erase(key);
  }
  void TellDepths(const DepthsLine& line) override { depths += line.Text(); }
  std::string depths;
  std::vector<std::string> order;
  const bool is_spoke, is_isolated;
  const uint64_t origin;
  bool knows_all = false;
  Known known;
};

using Shares = std::map<std::tuple<size_t, std::string, std::string>, uint32_t>;

// The table of docs/internals/spec/leafnodes.md section 2.2.
Known Expected(const Peer& peer, const std::vector<Share>& sources, const Shares& shares) {
  Known expected;
  for (const auto& [key, weight] : shares) {
    const auto& [number, subject, queue] = key;
    const Share& share = sources[number];
    const bool is_of_link = share.holder != Holder::kOwn && share.holder != Holder::kRoute;
    const bool goes_up = share.holder == Holder::kOwn || share.holder == Holder::kDownlink ||
                         (is_of_link && subject == "$LDS.x");
    if (weight == 0 || share.origin == peer.origin || (is_of_link && peer.is_isolated) ||
        (peer.is_spoke && !goes_up)) {
      continue;
    }
    uint32_t& sum = expected[{subject, queue}];
    sum = queue.empty() ? 1 : sum + weight;
  }
  return expected;
}

using Peers = std::vector<std::unique_ptr<Peer>>;

// The next binary's table. The peers keep what they know.
std::unique_ptr<InterestTable> Upgraded(const InterestTable& table, const Peers& peers) {
  handover::Writer record;
  for (const auto& peer : peers) InterestTable::Export(*peer, record);
  table.Export(record);
  handover::Failure failure;
  handover::Reader reader(record.bytes(), failure);
  auto next = std::make_unique<InterestTable>();
  for (const auto& peer : peers) next->Inherit(*peer, reader);
  next->Import(reader);
  EXPECT_EQ(failure.reason, "");
  return next;
}

TEST(InterestTable, EachLinkKnowsExactlyWhatItShould) {
  std::vector<Share> sources = {{Holder::kOwn, 0, 0},      {Holder::kOwn, 1, 0},
                                {Holder::kRoute, 2, 0},    {Holder::kRoute, 3, 0},
                                {Holder::kDownlink, 4, 0}, {Holder::kUplink, 5, 0}};
  for (uint64_t i = 0; i < 15; ++i)
    sources.push_back({i < 3   ? Holder::kRoutedLink
                       : i < 5 ? Holder::kUplink
                               : Holder::kDownlink,
                       10 + i, 1 + i % 4});
  const std::vector<std::string> subjects = {"a", "a.b", "a.>", "b", "$LDS.x"};
  for (const uint64_t seed : TestSeeds(60)) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    auto table = std::make_unique<InterestTable>();
    Shares shares;
    Peers peers;
    for (int step = 0; step < 600 && !HasFailure(); ++step) {
      const uint32_t what = random.Below(21);
      if (what == 0 && peers.size() < 8) {
        table->Add(*peers.emplace_back(std::make_unique<Peer>(
            random.Below(3) == 0, random.Below(4) == 0, 1 + random.Below(5))));
      } else if (what < 5 && !peers.empty()) {
        const auto peer = peers.begin() + random.Below(static_cast<uint32_t>(peers.size()));
        (*peer)->knows_all = table->Continue(**peer, 1 + random.Below(3));
        if (random.Below(12) != 0) continue;
        table->Remove(**peer);
        peers.erase(peer);
      } else if (what == 20) {
        table = Upgraded(*table, peers);
        if (random.Below(4) == 0) table = Upgraded(*table, peers);
        // Some shares do not come back, and the others have new ids.
        std::erase_if(shares, [&](const auto&) { return random.Below(8) == 0; });
        for (Share& source : sources) source.id += 100;
        for (const auto& [key, weight] : shares)
          table->Set(sources[std::get<0>(key)], std::get<1>(key), std::get<2>(key), weight);
        table->DropInherited();
      } else {
        const size_t number = random.Below(static_cast<uint32_t>(sources.size()));
        const std::string& subject = subjects[random.Below(5)];
        const std::string queue = random.Below(3) == 0 ? "q" : "";
        // Seeds differ in how crowded their filters are.
        const bool wants = random.Below(static_cast<uint32_t>(2 + seed % 12)) == 0;
        const uint32_t weight = !wants ? 0 : queue.empty() ? 1 : 1 + random.Below(3);
        shares[{number, subject, queue}] = weight;
        if (weight == 0) shares.erase({number, subject, queue});
        table->Set(sources[number], subject, queue, weight);
      }
      for (const auto& peer : peers) {
        if (!peer->knows_all) continue;
        EXPECT_EQ(peer->known, Expected(*peer, sources, shares));
      }
    }
  }
}

TEST(InterestTable, AfterAnUpgradeALinkHearsOnlyOfDifferences) {
  InterestTable before;
  Peers peers;
  before.Add(*peers.emplace_back(std::make_unique<Peer>(false, false, 1)));
  before.Set({Holder::kOwn, 0, 0}, "a", "q", 2);
  before.Set({Holder::kDownlink, 1, 2}, "a", "q", 3);
  before.Set({}, "gone", "", 1);
  const Known told = peers[0]->known;
  const std::unique_ptr<InterestTable> table = Upgraded(before, peers);
  table->Set({Holder::kDownlink, 7, 2}, "a", "q", 3);
  EXPECT_EQ(peers[0]->known, told);
  table->Set({Holder::kOwn, 0, 0}, "a", "q", 2);
  EXPECT_EQ(peers[0]->known, told);
  table->DropInherited();
  EXPECT_EQ(peers[0]->known, (Known{{{"a", "q"}, 5}}));
}

TEST(InterestTable, ANewLinkHearsOfNewInterestBeforeTheRest) {
  InterestTable table;
  table.Set({}, "old", "", 1);
  Peer peer(false, false, 1);
  table.Add(peer);
  table.Set({}, "reply", "", 1);
  EXPECT_EQ(peer.known, (Known{{{"reply", ""}, 1}}));
  EXPECT_TRUE(table.Continue(peer, 10));
  EXPECT_EQ(peer.known.size(), 2U);
}

TEST(InterestTableTest, TellsAHubHowManyImportsLieBeforeTheNearestSubscriber) {
  InterestTable table;
  Peer hub(true, false, 1);
  Peer other_leaf(false, false, 3);
  const Share shadow = {.holder = Holder::kDownlink, .id = 4};
  table.Set(shadow, "a", {}, 1, ImportDepths::At(1, 1));
  for (Peer* const peer : {&hub, &other_leaf}) {
    table.Add(*peer);
    ASSERT_TRUE(table.Continue(*peer, 10));
  }
  table.Set({}, "a", {}, 1);
  table.Set(shadow, "a", {}, 1, ImportDepths::At(2, 1));
  table.Set({}, "a", {}, 0);
  table.Set(shadow, "a", {}, 0);
  EXPECT_EQ(hub.depths, "+OK #0,1 a\r\n+OK #1 a\r\n+OK #0,0,1 a\r\n");
  EXPECT_TRUE(hub.known.empty());
  EXPECT_EQ(other_leaf.depths, "");
}

TEST(DepthsLineTest, RefusesWhatItWouldNotWrite) {
  EXPECT_EQ(DepthsLine::Parse("#2,0,10 a q").value_or(DepthsLine()).Text(), "+OK #2,0,10 a q\r\n");
  for (const char* text : {"", "#", "# a", "#1", "#0 a", "#1, a", "#-1 a", "#1x a", "#1 a q r",
                           "#1 a\rb", "#4294967296 a", "#0,0,0,0,0,0,0,0,1,1 a"})
    EXPECT_FALSE(DepthsLine::Parse(text)) << text;
}

TEST(InterestTable, ANewLinkHearsItsOwnLoopSubjectFirstAndThatOfThisServerLast) {
  InterestTable table;
  for (const char* const subject : {"$LDS.a", "x"}) table.Set({}, subject, {}, 1);
  for (const char* const subject : {"$LDS.b", "$LDS.c"})
    table.Set({.holder = Holder::kDownlink, .id = 1, .origin = 1}, subject, {}, 1);
  Peer replacement(false, false, 1), recognized(true, false, 2), unknown(true, false, 3);
  for (Peer* const peer : {&replacement, &recognized, &unknown}) {
    table.Add(*peer);
    table.TellLoop(*peer, peer == &unknown ? "z" : "c");
  }
  EXPECT_TRUE(table.Continue(unknown, 10));
  EXPECT_TRUE(replacement.order.empty());
  EXPECT_EQ(recognized.order, std::vector<std::string>{"$LDS.c"});
  EXPECT_EQ(unknown.order, (std::vector<std::string>{"$LDS.b", "$LDS.c", "$LDS.a", "x"}));
}

// All at once, they could exceed the link's max_pending.
TEST(InterestTable, ExistingFiltersThatComeAfterTheFirstLinkAreToldAtItsPace) {
  InterestTable table;
  table.ExpectExisting();
  Peer peer(false, false, 1);
  table.Add(peer);
  table.AsExisting([&] {
    for (const char* const subject : {"a", "b", "c"}) table.Set({}, subject, {}, 1);
  });
  table.Set({}, "new", {}, 1);
  EXPECT_EQ(peer.known, (Known{{{"new", ""}, 1}}));
  EXPECT_FALSE(table.Continue(peer, 2));
  EXPECT_EQ(peer.known.size(), 3U);
  EXPECT_TRUE(table.Continue(peer, 2));
  EXPECT_EQ(peer.known.size(), 4U);
}

}  // namespace
}  // namespace martlet::leaf
