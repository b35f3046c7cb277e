#include "resolver/account_jwt.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "signer.h"

namespace martlet::resolver {
namespace {

using Fault = AccountJwt::Fault;
constexpr char kNoLimits[] = R"("limits":{"imports":-1,"exports":-1},)";

class AccountJwtTest : public testing::Test {
 protected:
  AccountJwt Decode(const std::string& nats) {
    return DecodeAccount(root.Issue("account", account.key, nats), operators, 100);
  }
  AccountJwt Import(const std::string& members) {
    return Decode(kNoLimits + (R"("imports":[{"account":")" + exporter.key) + "\"," + members +
                  "}],");
  }
  AccountJwt Activate(const Signer& by, const std::string& to, const std::string& nats,
                      const std::string& subject = "a.b") {
    return Import(R"("type":"stream","subject":")" + subject + R"(","token":")" +
                  by.Issue("activation", to, nats, 7, R"("exp":9,)") + "\"");
  }

  Signer root{auth::NkeyKind::kOperator};
  Signer deputy{auth::NkeyKind::kOperator};
  Signer account{auth::NkeyKind::kAccount};
  Signer exporter{auth::NkeyKind::kAccount};
  std::vector<TrustedOperator> operators = {{.key = root.key, .signing_keys = {deputy.key}}};
};

TEST_F(AccountJwtTest, AMissingLimitIsZeroAndOnlyMinusOneIsNone) {
  const AccountJwt jwt = Decode(R"("limits":{"subs":-1,"payload":-2},)");
  ASSERT_TRUE(jwt.ok()) << jwt.error;
  EXPECT_EQ(jwt.definition.options.max_connections, 0);
  EXPECT_EQ(jwt.definition.options.max_subscriptions, -1);
  EXPECT_EQ(jwt.definition.options.max_payload_bytes, 0);
  EXPECT_FALSE(jwt.definition.options.jetstream);
}

TEST_F(AccountJwtTest, TiersReplaceThePlainLimits) {
  const AccountOptions options =
      Decode(R"("limits":{"mem_storage":5,"tiered_limits":{"R3":{"disk_storage":9}}},)")
          .definition.options;
  ASSERT_TRUE(options.jetstream);
  EXPECT_EQ(options.jetstream_tiers.at("R3").max_store_bytes, 9);
  EXPECT_EQ(options.jetstream_tiers.at("R3").max_memory_bytes, 0);
  EXPECT_EQ(options.jetstream_tiers.at("R3").max_ack_pending, -1);
  EXPECT_FALSE(Decode(R"("limits":{"mem_storage":5,"tiered_limits":{"R1":{}}},)")
                   .definition.options.jetstream);
}

TEST_F(AccountJwtTest, OnlyKeysOfAValidOperatorSign) {
  const auto signed_by = [&](const Signer& signer, int64_t now = 100) {
    return DecodeAccount(signer.Issue("account", account.key, ""), operators, now);
  };
  EXPECT_FALSE(signed_by(deputy).claims().strict_signing_keys);
  EXPECT_EQ(signed_by(account).fault, Fault::kUntrusted);
  operators[0].strict_signing_keys = true;
  EXPECT_EQ(signed_by(root).fault, Fault::kUntrusted);
  EXPECT_TRUE(signed_by(deputy).claims().strict_signing_keys);
  operators[0].expires = 100;
  EXPECT_EQ(signed_by(deputy).fault, Fault::kUntrusted);
  EXPECT_TRUE(signed_by(deputy, kAnyTime).ok());
}

TEST_F(AccountJwtTest, OtherTokensAreMalformed) {
  for (const std::string& token :
       {root.Issue("user", account.key, ""), root.Issue("account", "../x", ""),
        root.Issue("account", account.key, R"("revocations":{"*":"soon"},)"),
        root.Issue("account", account.key, R"("signing_keys":[{"kind":"other"}],)"),
        root.Issue("account", account.key, R"("default_permissions":{"pub":{"deny":"a"}},)")}) {
    EXPECT_EQ(DecodeAccount(token, operators, 100).fault, Fault::kMalformed) << token;
  }
}

TEST_F(AccountJwtTest, Version1HasNoJetStreamAndItsTagsAtTheTop) {
  const AccountJwt jwt = ReadAccount({.claims = R"({"tags":["old"]})",
                                      .nats = R"({"limits":{"conn":3,"mem_storage":-1}})",
                                      .subject = account.key});
  ASSERT_TRUE(jwt.ok()) << jwt.error;
  EXPECT_EQ(jwt.definition.options.max_connections, 3);
  EXPECT_FALSE(jwt.definition.options.jetstream);
  EXPECT_EQ(jwt.claims().tags, std::vector<std::string>{"old"});
}

TEST_F(AccountJwtTest, ToIsAPrefixOfAStreamAndTheRemoteSubjectOfAService) {
  const auto names = [&](const std::string& members) {
    const ImportOptions import = Import(members).definition.options.imports.at(0);
    return import.subject + " as " + import.to;
  };
  EXPECT_EQ(names(R"("type":"stream","subject":"a.>","to":"p")"), "a.> as p.a.>");
  EXPECT_EQ(names(R"("type":"service","subject":"here","to":"there")"), "there as here");
  EXPECT_EQ(names(R"("type":"service","subject":"a.*","local_subject":"b.$1")"), "a.* as b.$1");
  EXPECT_EQ(names(R"x("type":"stream","subject":"a.{{account-hash()}}")x"),
            "a." + auth::ShortHash(account.key) + " as ");
}

TEST_F(AccountJwtTest, AnActivationMustFitItsImport) {
  const std::string grant = R"("kind":"stream","subject":"a.*",)";
  const AccountJwt good = Activate(exporter, account.key, grant);
  ASSERT_TRUE(good.ok()) << good.error;
  EXPECT_EQ(good.claims().activations.at(0).value_or(auth::Activation()).expires, 9);
  EXPECT_EQ(Activate(account, account.key, grant).fault, Fault::kInvalid);
  EXPECT_EQ(Activate(exporter, exporter.key, grant).fault, Fault::kInvalid);
  EXPECT_EQ(Activate(exporter, account.key, grant, "b.b").fault, Fault::kInvalid);
  EXPECT_EQ(Activate(exporter, account.key, R"("kind":"service","subject":"a.*",)").fault,
            Fault::kInvalid);
  EXPECT_FALSE(Activate(exporter, account.key, grant, "a.>").claims().activations.at(0));
}

TEST_F(AccountJwtTest, RevocationsOfExportsKeepTheirPlaces) {
  const AccountJwt jwt =
      Decode(kNoLimits + std::string(R"("exports":[{"subject":"a","type":"stream"},
      {"subject":"b","type":"service","token_req":true,"revocations":{"*":4},
       "service_latency":{"sampling":"headers","results":"r"}}],)"));
  ASSERT_TRUE(jwt.ok()) << jwt.error;
  EXPECT_TRUE(jwt.definition.options.exports.at(1).token_required);
  EXPECT_EQ(jwt.definition.options.exports.at(1).latency_subject, "r");
  EXPECT_TRUE(jwt.claims().export_revocations.at(0).empty());
  EXPECT_EQ(jwt.claims().export_revocations.at(1).at("*"), 4);
}

TEST_F(AccountJwtTest, InvalidClaimsSayWhy) {
  const std::pair<const char*, const char*> cases[] = {
      {R"("exports":[{"subject":"a.*","type":"stream"},{"subject":"a.b","type":"stream"}],)",
       "already exports"},
      {R"("exports":[{"subject":"a.*","type":"stream","account_token_position":1}],)",
       "must match a *"},
      {R"("exports":[{"subject":"a\r\nb","type":"stream"}],)", "cannot have spaces"},
      {R"("exports":[null],)", "invalid export type"},
      {R"("imports":[{"account":"A","subject":"a.*","type":"stream","local_subject":"b"}],)",
       "not contain enough"},
      {R"("imports":[{"account":"A","subject":"a.*","type":"service"},
                     {"account":"A","subject":"a.b","type":"service"}],)",
       "overlapping subject namespace"},
      {R"("mappings":{"a":[{"subject":"b","weight":60},{"subject":"c","weight":60}]},)",
       "total weight"},
      {R"("signing_keys":["A"],)", "not a valid account signing key"},
      {R"("strict_signing_key_usage":true,)", "at least one signing key"},
      {R"("authorization":{"allowed_accounts":["*"]},)", "without users"},
      {R"("default_permissions":{"pub":{"allow":["a q"]}},)", "not allowed to contain queue"},
      {R"("trace":{"dest":"a.*"},)", "not a valid publish subject"}};
  for (const auto& [nats, why] : cases) {
    const AccountJwt jwt = Decode(kNoLimits + std::string(nats));
    EXPECT_EQ(jwt.fault, Fault::kInvalid) << nats;
    EXPECT_NE(jwt.error.find(why), jwt.error.npos) << jwt.error;
  }
}

}  // namespace
}  // namespace martlet::resolver
