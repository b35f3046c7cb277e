// When the members may give up a store without an operator.
#include "jetstream/replication/store_replacement.h"

#include <vector>

#include <gtest/gtest.h>

namespace martlet::jetstream {
namespace {

Assignment SettledOn(const std::vector<ServerId>& servers) {
  Assignment stream;
  stream.key = {"A", "S"};
  stream.config.storage = Storage::kFile;
  for (const ServerId id : servers) stream.peers.push_back({.member = raft::MemberOf(id, 1)});
  stream.voters = stream.Wanted();
  return stream;
}

bool NeedsFirstStore(const Assignment& stream, const std::vector<ServerId>& online) {
  MetaState state;
  state.Apply({.streams = {stream}});
  return FindStreamThatNeeds(state, 1, online) != nullptr;
}

TEST(StoreReplacement, AStoreIsNeededUnlessEachMajorityHasAnotherThatIsOnline) {
  EXPECT_TRUE(NeedsFirstStore(SettledOn({1}), {2, 3}));
  EXPECT_FALSE(NeedsFirstStore(SettledOn({2}), {}));
  EXPECT_FALSE(NeedsFirstStore(SettledOn({1, 2}), {2}));
  EXPECT_FALSE(NeedsFirstStore(SettledOn({1, 2, 3}), {2, 3}));
  EXPECT_TRUE(NeedsFirstStore(SettledOn({1, 2, 3}), {1, 2, 4}));
  EXPECT_FALSE(NeedsFirstStore(SettledOn({1, 2, 3, 4, 5}), {2, 3, 4}));
  EXPECT_TRUE(NeedsFirstStore(SettledOn({1, 2, 3, 4, 5}), {2, 3}));
}

TEST(StoreReplacement, AStreamWhoseMembersChangeNeedsAllItsStores) {
  Assignment stream = SettledOn({1, 2, 3});
  stream.peers[1].member = raft::MemberOf(4, 2);
  EXPECT_TRUE(NeedsFirstStore(stream, {2, 3, 4}));
  stream.config.storage = Storage::kMemory;
  EXPECT_FALSE(NeedsFirstStore(stream, {2, 3, 4}));
}

TEST(StoreReplacement, ARescueThatCanLoseMessagesNeedsAConfirmedNewcomer) {
  Assignment stream = SettledOn({1, 2, 3});
  stream.peers[0].member = raft::MemberOf(4, 2);
  note::Status newcomer = {.server = {.member = raft::MemberOf(4, 9)}};
  const note::Status survivor = {.server = {.member = raft::MemberOf(3, 9)}, .is_confirmed = true};
  const std::vector<const note::Status*> peers = {&newcomer, &survivor};
  EXPECT_TRUE(MayRescueUnasked(stream, peers, true));
  stream.peers[1].member = raft::MemberOf(2, 3);  // it has lost its files
  EXPECT_TRUE(MayRescueUnasked(stream, peers, false));
  EXPECT_FALSE(MayRescueUnasked(stream, peers, true));
  newcomer.confirms_stores = true;
  EXPECT_FALSE(MayRescueUnasked(stream, peers, false));
  newcomer.is_confirmed = true;
  EXPECT_TRUE(MayRescueUnasked(stream, peers, true));
}

}  // namespace
}  // namespace martlet::jetstream
