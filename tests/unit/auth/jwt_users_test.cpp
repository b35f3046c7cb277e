#include "auth/jwt_users.h"

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

UserClaims SignedBy(const char* issuer) { return {.issuer = issuer, .issuer_account = "A"}; }

TEST(JwtUsersTest, StrictAccountsTakeOnlySigningKeys) {
  AccountClaims account;
  account.signing_keys["K"] = {};
  EXPECT_TRUE(TermsInAccount(SignedBy("A"), account).ok());
  EXPECT_FALSE(TermsInAccount(SignedBy("B"), account).ok());
  AccountClaims strict = account;
  strict.strict_signing_keys = true;
  EXPECT_FALSE(TermsInAccount(SignedBy("A"), strict).ok());
  EXPECT_FALSE(KeepsSigner(SignedBy("A"), account, strict));
  EXPECT_TRUE(KeepsSigner(SignedBy("K"), account, strict));
}

TEST(JwtUsersTest, AScopeWithoutPermissionsGetsTheDefaultsAndNoLimits) {
  AccountClaims account = {.default_permissions = R"({"pub":{"deny":["x"]}})"};
  account.signing_keys["K"] = {.is_scoped = true, .user_template = R"({"subs":3})"};
  const UserTerms terms = *TermsInAccount(SignedBy("K"), account);
  EXPECT_EQ(terms.permissions.publish.deny.at(0), "x");
  EXPECT_EQ(terms.max_subscriptions, 3);
  EXPECT_EQ(terms.max_payload_bytes, -1);
}

TEST(JwtUsersTest, UnreadableRulesOfTheAccountRefuseTheUser) {
  AccountClaims account = {.default_permissions = R"({"pub":{"deny":"x"}})"};
  EXPECT_FALSE(TermsInAccount(SignedBy("A"), account).ok());
  account.default_permissions.clear();
  account.signing_keys["K"] = {.is_scoped = true, .user_template = R"({"sub":7})"};
  EXPECT_FALSE(TermsInAccount(SignedBy("K"), account).ok());
}

TEST(JwtUsersTest, TheConnectionEndsWithTheEarlierOfExpiryAndWindow) {
  const UserTerms terms = {.times = {{0, 100}}, .time_zone = "UTC"};
  EXPECT_EQ(*CheckArrival({.expires = 50}, terms, {.now = 10}), 50);
  EXPECT_EQ(*CheckArrival({.expires = 500}, terms, {.now = 10}), 100);
  EXPECT_EQ(*CheckArrival({}, {}, {.now = 10}), 0);
}

TEST(JwtUsersTest, OnlyMinusOneIsNoLimit) {
  const Membership limits =
      MembershipOf({.max_subscriptions = -2, .max_payload_bytes = -1}, {.max_payload_bytes = 7});
  EXPECT_EQ(limits.max_subscriptions, 0);
  EXPECT_EQ(limits.max_payload_bytes, 7);
}

}  // namespace
}  // namespace martlet::auth
