// The pure rules of the scope `supercluster`.
#include <random>

#include <gtest/gtest.h>

#include "jetstream/move/move_steps.h"
#include "jetstream/shared/wire.h"
#include "jetstream/supercluster/exchange.h"
#include "jetstream/supercluster/replacements.h"

namespace martlet::jetstream {
namespace {

// Each letter is a cluster.
ClusterRecord RecordOfRegion(char name, std::string_view voters, uint64_t version = 1) {
  ClusterRecord record = {{name}, version, version};
  for (const char one : voters) record.voters.push_back({one});
  return record;
}

NameVote VoteKnowing(std::vector<ClusterRecord> members) {
  return {std::make_shared<std::vector<ClusterRecord>>(std::move(members))};
}

bool AreQuorum(std::string_view answered, const std::vector<ClusterRecord>& members) {
  StreamDirectory directory;
  directory.Apply({.clusters = members});
  NameVotes votes;
  for (const char one : answered) votes[{one}] = VoteKnowing(members);
  return IsQuorum(directory, {answered.front()}, votes);
}

TEST(NameRules, TheFirstNameWinsATieOnceAllWereHeard) {
  const std::vector both = {RecordOfRegion('a', "ab"), RecordOfRegion('b', "ab")};
  EXPECT_TRUE(AreQuorum("a", both));
  EXPECT_FALSE(AreQuorum("b", both));
  EXPECT_FALSE(AreQuorum("a", {both[0]}));
}

TEST(NameRules, ANewClusterCannotOutvoteOneThatDoesNotKnowIt) {
  std::vector all = {RecordOfRegion('a', "ab"), RecordOfRegion('b', "abc"),
                     RecordOfRegion('c', "abc")};
  EXPECT_FALSE(AreQuorum("bc", all));
  all[0] = RecordOfRegion('a', "abc");
  EXPECT_TRUE(AreQuorum("bc", all));
  EXPECT_FALSE(AreQuorum("a", all));
}

TEST(NameRules, AClusterThatHasLostItsCopiesHasNoVote) {
  const std::vector all = {RecordOfRegion('a', "abc"), RecordOfRegion('b', "abc"),
                           RecordOfRegion('c', "abc")};
  StreamDirectory directory;
  directory.Apply({.clusters = all});
  EXPECT_FALSE(
      IsQuorum(directory, "a", {{"a", VoteKnowing(all)}, {"b", VoteKnowing({all[0], all[1]})}}));
}

TEST(NameRules, OnlyALaterCompleteCopyEndsAConflict) {
  NameVotes votes = {{"a", VoteKnowing({RecordOfRegion('c', "", 4)})},
                     {"b", VoteKnowing({RecordOfRegion('c', "", 2)})}};
  votes["b"].conflicts = {{"c", {"A", "S"}, 5, true}};
  EXPECT_EQ(CurrentConflicts(votes).size(), 1);
  votes["a"] = VoteKnowing({RecordOfRegion('c', "", 6)});
  EXPECT_TRUE(CurrentConflicts(votes).empty());
}

TEST(StreamDirectory, AccountsHaveTheirOwnNamesAndRoom) {
  StreamDirectory directory;
  directory.Apply(
      {.entries = {{.cluster = "b", .key = {"A", "S"}, .exists = true, .subjects = {"s.>"}}}});
  EXPECT_EQ(directory.Conflicts("a", {"A", "T"}, {"*.x"}).size(), 1);
  EXPECT_TRUE(directory.Conflicts("a", {"B", "S"}, {"*.x"}).empty());
  EXPECT_TRUE(directory.Names("b", "B", "").empty());
  EXPECT_FALSE(directory.HasRoom("b", "A", StreamDirectory::kAccountBytesMax));
  EXPECT_TRUE(directory.HasRoom("b", "B", StreamDirectory::kAccountBytesMax));
}

struct ExchangingRegion {
  explicit ExchangingRegion(char its_name) : name(its_name) { Lead(1); }
  void Lead(uint64_t now) {
    exchange.emplace(directory, std::string{name}, now * 1000);
    directory.Apply({.clusters = {RecordOfRegion(name, "ab", now)}});
  }
  void Disturb(std::mt19937& random, uint64_t now) {
    if (random() % 10 == 0) {
      if (random() % 4 == 0) directory.Apply({.replaces_all = true});
      return Lead(now);
    }
    const DirectoryEntry entry = {.cluster = {name},
                                  .key = {"A", std::to_string(random() % 20)},
                                  .version = now,
                                  .exists = random() % 3 != 0,
                                  .config = std::string(random() % 80'000, ' ')};
    directory.Apply({.clusters = {RecordOfRegion(name, "ab", now)}, .entries = {entry}});
    exchange.value().OnOwnEntry(entry.key);
  }

  const char name;
  StreamDirectory directory;
  std::optional<DirectoryExchange> exchange;
  std::vector<SyncMessage> inbox;
};

TEST(DirectoryExchange, CopiesAgreeAndFallSilentAfterLostMessagesLeadersAndStores) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    ExchangingRegion a('a');
    ExchangingRegion b('b');
    for (uint64_t now = 100; now < 20'000; now += 100) {
      const bool is_calm = now > 8000;
      for (const auto& [own, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
        if (!is_calm) own->Disturb(random, now);
        std::ranges::shuffle(own->inbox, random);
        if (is_calm || random() % 2 == 0)
          own->directory.Apply(own->exchange.value().Receive(std::exchange(own->inbox, {}), now));
        const auto message = own->exchange.value().Next({other->name}, now);
        ASSERT_FALSE(message && now > 15'000);
        if (message && (is_calm || random() % 3 != 0))
          other->inbox.push_back(ReadSyncMessage(ToWire(*message)).value());
      }
    }
    ASSERT_TRUE(a.directory.Whole() == b.directory.Whole());
  }
}

TEST(MoveSteps, OnlyOneCopyServesAndNoneIsDeletedTooEarly) {
  using enum MoveStage;
  using Report = MoveReport::Kind;
  const StreamKey key = {"A", "S"};
  StreamDirectory directory;
  const auto step = [&](MoveStage own, std::optional<MoveStage> theirs,
                        Report report = Report::kNone) {
    DirectoryEntry entry = {.cluster = "b", .key = key, .is_claimed = theirs.has_value()};
    if (theirs) entry.move = {*theirs, "a", 7};
    directory.Apply({.entries = {entry}});
    return NextMoveStep(directory, key, {own, "b", 7}, report);
  };
  EXPECT_EQ(step(kIncoming, {}), MoveStep::kWait);
  directory.Apply({.clusters = {RecordOfRegion('b', "ab")}});
  EXPECT_EQ(step(kIncoming, {}), MoveStep::kDiscard);
  EXPECT_EQ(step(kIncoming, kCopying, Report::kComplete), MoveStep::kWait);
  EXPECT_EQ(step(kIncoming, kFrozen, Report::kComplete), MoveStep::kArrive);
  EXPECT_EQ(step(kFrozen, {}), MoveStep::kWait);
  EXPECT_EQ(step(kFrozen, kIncoming), MoveStep::kWait);
  EXPECT_EQ(step(kFrozen, kArrived), MoveStep::kRelease);
  directory.Apply({.entries = {{.cluster = "b", .key = key, .exists = true}}});
  EXPECT_EQ(NextMoveStep(directory, key, {kFrozen, "b", 7}, Report::kNone), MoveStep::kFinish);
  directory.Apply({.clusters = {{.name = "b", .is_forgotten = true}}});
  EXPECT_EQ(step(kIncoming, {}), MoveStep::kDiscard);
  EXPECT_EQ(step(kIncoming, {}, Report::kComplete), MoveStep::kFinish);
  EXPECT_EQ(step(kFrozen, {}), MoveStep::kFinish);
}

TEST(Replacements, AReturningClusterYieldsWhatWasTakenWhileItWasGivenUp) {
  const auto entry = [](const char* cluster, const char* name, const char* subject) {
    return DirectoryEntry{
        .cluster = cluster, .key = {"A", name}, .exists = true, .subjects = {subject}};
  };
  const auto replacement = [](const StreamDirectory& directory, const char* name) {
    return FindReplacement(directory, "b", {"A", name}).value_or(Replacement()).stream;
  };
  ClusterRecord a = RecordOfRegion('a', "ab");
  ClusterRecord b = RecordOfRegion('b', "ab");
  StreamDirectory directory;
  directory.Apply({.clusters = {a, b},
                   .entries = {entry("a", "TWIN", "t"), entry("b", "TWIN", "t"),
                               entry("b", "ORIGIN", "o.*"), entry("b", "OTHER", "x")}});
  a.given_up = {GiveUp(directory, "a", "b")};
  DirectoryEntry promoted = {.cluster = "a",
                             .key = {"A", "MIRROR"},
                             .exists = true,
                             .is_claimed = true,
                             .claimed_subjects = {"o.1"}};
  directory.Apply({.clusters = {a}, .entries = {promoted}});
  EXPECT_EQ(replacement(directory, "ORIGIN"), "") << "a claim may fail";
  EXPECT_FALSE(HasYielded(directory, "a", a.given_up[0]));
  directory.Apply({.entries = {entry("a", "MIRROR", "o.1")}});
  EXPECT_EQ(replacement(directory, "ORIGIN"), "MIRROR");
  EXPECT_EQ(replacement(directory, "TWIN") + replacement(directory, "OTHER"), "");
  b.given_up = {{"a"}};
  directory.Apply({.clusters = {b}});
  EXPECT_EQ(replacement(directory, "ORIGIN"), "") << "each has given up the other";
  directory.Apply({.entries = {{.cluster = "b", .key = {"A", "ORIGIN"}}}});
  EXPECT_TRUE(HasYielded(directory, "a", a.given_up[0]));
}

TEST(MoveSteps, TheFirstHomeStaysAndMovesAreCounted) {
  StreamConfig config;
  for (int i = 0; i < 20; ++i) AddFormerHome(config.homes, {std::to_string(i)});
  EXPECT_EQ(config.homes.size(), 8U);
  EXPECT_EQ(config.homes.front().cluster + config.homes.back().cluster, "019");
  EXPECT_EQ(config.moves(), 20U);
}

}  // namespace
}  // namespace martlet::jetstream
