#include "auth/jwt.h"

#include <string>

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "auth/user_claims.h"

namespace martlet::auth {
namespace {

class JwtTest : public testing::Test {
 protected:
  std::string Claims(const std::string& members) const {
    return R"({"iss":")" + EncodePublicKey(PublicKeyOf(seed_)) + R"(","sub":")" +
           EncodePublicKey({NkeyKind::kUser, {}}) + "\"," + members + "}";
  }
  std::string Token(const std::string& nats = R"("subs":1)") const {
    return EncodeJwt(Claims(R"("nats":{"type":"user","version":2,)" + nats + "}"), seed_);
  }
  absl::StatusOr<UserClaims> Read(const std::string& nats) const {
    return ReadUserClaims(*DecodeJwt(Token(nats)));
  }

  Nkey seed_ = NewSeed(NkeyKind::kAccount);
};

TEST_F(JwtTest, EachChangedByteIsNoticed) {
  const std::string token = Token();
  ASSERT_TRUE(DecodeJwt(token).ok());
  // The last letter has bits that are no part of the signature.
  for (size_t i = 0; i + 1 < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(DecodeJwt(changed).ok()) << i;
  }
}

TEST_F(JwtTest, AForgedTokenStillLooksLikeOne) {
  const std::string token = Token();
  EXPECT_TRUE(LooksLikeUserJwt(token.substr(0, token.rfind('.') + 1)));
  EXPECT_FALSE(LooksLikeUserJwt("a.b.c"));
  EXPECT_FALSE(LooksLikeUserJwt(""));
}

TEST_F(JwtTest, AnOversizedTokenIsRefused) {
  EXPECT_EQ(DecodeJwt(Token(R"("x":")" + std::string(kJwtBytesMax, 'x') + "\"")).status().message(),
            "JWT is too large");
}

TEST_F(JwtTest, OnlyAccountKeysIssueUsers) {
  seed_ = NewSeed(NkeyKind::kUser);
  EXPECT_FALSE(Read(R"("subs":1)").ok());
}

TEST_F(JwtTest, MissingLimitsAreZeroButRepliesHaveDefaults) {
  const UserTerms terms = Read(R"("payload":-1,"resp":{"max":0,"ttl":0})")->terms;
  EXPECT_EQ(terms.max_subscriptions, 0);
  EXPECT_EQ(terms.max_payload_bytes, -1);
  EXPECT_EQ(terms.permissions.replies, ReplyRules());
}

TEST_F(JwtTest, MalformedRestrictionsAreNotIgnored) {
  for (const char* nats :
       {R"("pub":[])", R"("pub":{"deny":[1]})", R"("pub":{"deny":["a q"]})", R"("subs":"1")",
        R"("sub":{"deny":["a b c"]})", R"("src":7)", R"("src":["a"])", R"("times":[{}])",
        R"("times":"9-5")", R"("proxy_required":1)", R"("issuer_account":"A")",
        R"("public_key":"U")"}) {
    EXPECT_FALSE(Read(nats).ok()) << nats;
  }
}

TEST_F(JwtTest, TheFirstVersionHasNoLimitsAndSignsOnlyTheClaims) {
  const std::string claims = absl::WebSafeBase64Escape(Claims(R"("type":"user","tags":["a"])"));
  const SignatureBytes signature = Sign(seed_, claims);
  const auto jwt =
      DecodeJwt(absl::WebSafeBase64Escape(R"({"typ":"jwt","alg":"ed25519"})") + "." + claims + "." +
                absl::WebSafeBase64Escape(std::string(signature.begin(), signature.end())));
  ASSERT_TRUE(jwt.ok());
  EXPECT_EQ(ReadUserClaims(*jwt)->terms.max_subscriptions, -1);
  EXPECT_EQ(ReadUserClaims(*jwt)->tags.at(0), "a");
}

}  // namespace
}  // namespace martlet::auth
