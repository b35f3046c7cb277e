// The decisions in src/leaf/handshake.
#include <chrono>
#include <memory>

#include <gtest/gtest.h>

#include "auth/nkey.h"
#include "leaf/handshake/access.h"
#include "leaf/handshake/greetings.h"
#include "leaf/handshake/link_compression.h"
#include "leaf/handshake/objections.h"
#include "leaf/handshake/roles.h"

namespace martlet::leaf {
namespace {

using std::chrono::milliseconds;
using Texts = std::vector<std::string>;
using Mode = LinkCompression::Mode;

TEST(LeafObjections, VersionsAreComparedAsNumbers) {
  EXPECT_TRUE(IsVersionAtLeast("2.10.0", "2.9.25"));
  EXPECT_TRUE(IsVersionAtLeast("v2.10.0-RC.1", "2.10.0"));
  EXPECT_TRUE(IsVersionAtLeast("", ""));
  for (const char* const version : {"2.9.99", "", "3", "3.0", "3.x.0", "99999999999.0.0"})
    EXPECT_FALSE(IsVersionAtLeast(version, "2.10.0")) << version;
}

TEST(LeafObjections, AHubWithoutClusterTakesALeafWithoutOne) {
  EXPECT_FALSE(CheckConnect({}, "", ""));
  EXPECT_FALSE(CheckConnect({.cluster = "c"}, "C", ""));
  EXPECT_EQ(CheckConnect({.cluster = "C"}, "C", "").value_or(Objection()).reason,
            proto::CloseReason::kClusterNamesIdentical);
}

TEST(LeafObjections, OnlyALeafPortPasses) {
  EXPECT_FALSE(CheckPort({.client_id = 1, .info_on_connect = true}));
  EXPECT_FALSE(CheckPort({.client_id = 1, .leafnode_urls = {"a:1"}}));
  EXPECT_TRUE(CheckPort({.client_id = 1}));
  EXPECT_TRUE(CheckPort({.info_on_connect = true, .leafnode_urls = {"a:1"}}));
}

TEST(LeafObjections, EachSideUnderstandsTheErrorsOfTheOther) {
  const auto refusal_for = [](const std::optional<Objection>& objection) {
    return RefusalIn("'" + objection.value_or(Objection()).error + "'");
  };
  EXPECT_EQ(refusal_for(LoopObjection("A")), Refusal::kLoop);
  EXPECT_EQ(refusal_for(CheckConnect({.cluster = "C"}, "C", "")), Refusal::kSameCluster);
  EXPECT_EQ(refusal_for(CheckConnect({}, "", "2.8.0")), Refusal::kVersion);
  EXPECT_EQ(refusal_for(PermissionObjection(true, "Loop detected")), Refusal::kNone);
}

LinkCompression Settled(std::string_view own, std::string_view peer) {
  LinkCompression compression;
  EXPECT_TRUE(compression.Configure(own, {}));
  EXPECT_TRUE(compression.Settle(peer, milliseconds(1)));
  return compression;
}

TEST(LinkCompression, BothSidesAgree) {
  const char* const modes[] = {"off", "accept", "s2_uncompressed", "s2_best", "s2_auto"};
  for (const char* const of_hub : modes) {
    for (const char* const of_leaf : modes) {
      const LinkCompression leaf = Settled(of_leaf, of_hub);
      if (leaf.is_on()) {
        EXPECT_TRUE(Settled(of_hub, leaf.Announcement()).is_on()) << of_hub << " " << of_leaf;
      } else {
        EXPECT_FALSE(Settled(of_hub, of_leaf).is_on()) << of_hub << " " << of_leaf;
      }
    }
  }
  EXPECT_EQ(Settled("s2_auto", "").mode(), Mode::kNotSupported);
}

TEST(LinkCompression, FollowsTheRoundTrip) {
  LinkCompression compression = Settled("s2_auto", "s2_auto");
  EXPECT_EQ(compression.mode(), Mode::kS2Uncompressed);
  compression.OnRoundTrip(milliseconds(30));
  EXPECT_EQ(compression.mode(), Mode::kS2Fast);
  compression.OnRoundTrip(milliseconds(500));
  EXPECT_EQ(compression.mode(), Mode::kS2Best);
  EXPECT_EQ(compression.Announcement(), "s2_auto");
}

TEST(LinkCompression, OnlyTurningItOnOrOffTakesANewLink) {
  EXPECT_TRUE(Settled("s2_fast", "s2_auto").Configure("s2_best", {}));
  EXPECT_FALSE(Settled("s2_fast", "s2_auto").Configure("off", {}));
  EXPECT_FALSE(Settled("off", "s2_auto").Configure("s2_fast", {}));
  EXPECT_TRUE(Settled("off", "").Configure("s2_fast", {}));
}

TEST(LinkCompression, LeavesItToACompressingWebsocket) {
  LinkCompression compression;
  compression.Configure("s2_fast", {});
  compression.Forbid();
  EXPECT_EQ(compression.Offer(), "");
  EXPECT_TRUE(compression.Settle("s2_fast", milliseconds(1)));
  EXPECT_EQ(compression.mode(), Mode::kOff);
}

TEST(LeafRoles, TheDenialsOfBothSidesAddUp) {
  PermissionRules user;
  user.publish = {true, {"up.>"}, {}};
  user.subscribe = {true, {"down.>"}, {"down.a"}};
  const Role accepted = RoleOfAccepted({}, {.deny_pub = {"down.b"}}, user, "A");
  EXPECT_EQ(accepted.sends, (SubjectRules{true, {"down.>"}, {"down.a", "down.b"}}));
  EXPECT_EQ(accepted.takes, user.publish);

  LeafRemoteOptions remote;
  remote.deny_imports = {"down.b"};
  remote.deny_exports = {"up.b"};
  const proto::LeafInfo answer = {.import = user.subscribe, .exports = user.publish};
  const Role dialled = RoleOfDialled({}, remote, {}, answer);
  EXPECT_EQ(dialled.takes, accepted.sends);
  EXPECT_EQ(dialled.sends.deny, Texts{"up.b"});
  EXPECT_TRUE(dialled.is_spoke && !accepted.is_spoke);
  EXPECT_FALSE(ChangesPermissions(dialled, remote, answer));
  EXPECT_FALSE(ChangesPermissions(dialled, remote, {.leafnode_urls = {"a:1"}}));
  EXPECT_TRUE(ChangesPermissions(dialled, remote, {.connect_info = true}));
}

TEST(LeafRoles, DenialsHaveTheHashesOfBothAccounts) {
  LeafRemoteOptions remote;
  remote.deny_imports = remote.deny_exports = {"{{account-hash()}}.{{account-hash-leaf-remote()}}"};
  const std::string own = auth::ShortHash("$G");
  const Texts expected = {own + "." + auth::ShortHash("HUB")};
  proto::LeafInfo answer;
  answer.remote_account = "HUB";
  const Role dialled = RoleOfDialled({}, remote, {}, answer);
  EXPECT_EQ(dialled.sends.deny, expected);
  EXPECT_EQ(dialled.takes.deny, expected);
  EXPECT_FALSE(ChangesPermissions(dialled, remote, {.connect_info = true}));
  EXPECT_EQ(RoleOfDialled({}, remote, {}, {}).sends.deny, Texts{own + ".*"});
  const proto::LeafConnect connect = {.deny_pub = remote.deny_imports, .remote_account = "$G"};
  EXPECT_EQ(RoleOfAccepted({}, connect, {}, "HUB").sends.deny, expected);
}

TEST(LeafGreetings, SignsTheNonceWithASeed) {
  const auth::Nkey seed = auth::NewSeed(auth::NkeyKind::kUser);
  const proto::ServerInfo server;
  Solicitation solicitation;
  solicitation.options = std::make_shared<const LeafRemoteOptions>();
  solicitation.seed = auth::EncodeSeed(seed);
  const auto connect = ConnectOf({server, solicitation}, {.nonce = "abc"});
  ASSERT_TRUE(connect.ok());
  EXPECT_TRUE(auth::VerifyNonce(connect->nkey, "abc", connect->sig));
  solicitation.seed = auth::EncodeSeed(auth::NewSeed(auth::NkeyKind::kCurve));
  EXPECT_FALSE(ConnectOf({server, solicitation}, {}).ok());
}

TEST(LeafAccess, UsersOfThePortShutOutAllOtherWays) {
  Options options;
  options.access.token = "t";
  options.access.no_auth_user = "anybody";
  options.access.global_is_open = true;
  options.access.operators.emplace_back();
  options.access.auth_callout.emplace();
  EXPECT_EQ(AccessOfLinks(options), options.access);
  options.leafnodes.users.emplace_back().name = "u";
  AccessOptions expected;
  expected.users = options.leafnodes.users;
  EXPECT_EQ(AccessOfLinks(options), expected);
}

}  // namespace
}  // namespace martlet::leaf
