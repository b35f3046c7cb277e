#include "accounts/catalog.h"

#include <gtest/gtest.h>

namespace martlet::accounts {
namespace {

class CatalogTest : public testing::Test {
 protected:
  static Definition Exporter(ExportOptions offer) {
    return {{.name = "A", .exports = {std::move(offer)}}, auth::AccountClaims()};
  }
  static Definition Importer(std::string name, std::string subject, bool is_service = false) {
    return {{.name = std::move(name), .imports = {{"A", std::move(subject), is_service}}},
            auth::AccountClaims()};
  }
  // Returns the number of new versions.
  size_t Put(Definition definition, int64_t now = 100) {
    EXPECT_TRUE(catalog_.Put(std::move(definition)).ok());
    return catalog_.TakeChanges(now).size();
  }
  std::string Refusal(std::string_view name) {
    const VersionPointer version = catalog_.Find(name);
    EXPECT_EQ(version->routing == nullptr, !version->refusals.empty());
    return version->refusals.empty() ? "" : version->refusals.front().reason;
  }

  std::map<std::string, subject::AccountId, std::less<>> ids_;
  Catalog catalog_{
      [this](std::string_view name) { return ids_.emplace(name, ids_.size()).first->second; }};
};

TEST_F(CatalogTest, AnImportFollowsItsExporter) {
  Put(Importer("B", "ev.x"));
  EXPECT_EQ(Refusal("B"), "account is not known");
  Put(Exporter({.subject = "ev.*"}));
  EXPECT_EQ(Refusal("B"), "");
  Put(Exporter({.subject = "ev.*", .accounts = {"C"}}));
  EXPECT_EQ(Refusal("B"), "stream import not authorized");
  EXPECT_EQ(catalog_.TakeWarnings().size(), 1);
  Put(Exporter({.subject = "ev.*", .is_service = true}));
  EXPECT_EQ(Refusal("B"), "stream import not authorized");
  Put(Exporter({.subject = "ev.x"}));
  catalog_.Remove("A");
  EXPECT_EQ(catalog_.TakeChanges(100).size(), 2);
  EXPECT_EQ(Refusal("B"), "account is not known");
}

TEST_F(CatalogTest, AnImportIsNoWiderThanItsExport) {
  Put(Exporter({.subject = "ev.*.*", .account_token_position = 2}));
  for (const char* subject : {"ev.B.>", "ev.*.x", "ev.C.x", ">"}) {
    Put(Importer("B", subject));
    EXPECT_NE(Refusal("B"), "") << subject;
  }
  Put(Importer("*", "ev.*.x"));
  EXPECT_NE(Refusal("*"), "");
  Put(Importer("B", "ev.B.*"));
  EXPECT_EQ(Refusal("B"), "");
}

TEST_F(CatalogTest, AnActivationNeedsTheExportersKeyAndEnds) {
  Definition exporter = Exporter({.subject = "ev", .token_required = true});
  Definition importer = Importer("B", "ev");
  Put(exporter);
  Put(importer);
  EXPECT_TRUE(Refusal("B").ends_with("is required"));
  importer.claims->activations = {
      auth::Activation{.issuer = "KEY", .issued_at = 50, .expires = 200}};
  Put(importer);
  EXPECT_TRUE(Refusal("B").ends_with("not issued by the exporter"));
  exporter.claims->signing_keys["KEY"] = {};
  exporter.claims->export_revocations = {{{"B", 50}}};
  Put(exporter);
  EXPECT_TRUE(Refusal("B").ends_with("is revoked"));
  exporter.claims->export_revocations = {{{"B", 49}}};
  Put(exporter);
  EXPECT_EQ(Refusal("B"), "");
  ASSERT_EQ(catalog_.next_expiry(), 200);
  EXPECT_EQ(catalog_.TakeChanges(200).size(), 1);
  EXPECT_TRUE(Refusal("B").ends_with("has expired"));
  EXPECT_EQ(catalog_.next_expiry(), 0);
}

TEST_F(CatalogTest, AnExpiredExporterGivesNothing) {
  Definition exporter = Exporter({.subject = "ev"});
  exporter.claims->expires = 150;
  Put(exporter);
  Put(Importer("B", "ev"));
  EXPECT_EQ(catalog_.TakeChanges(150).size(), 2);
  EXPECT_TRUE(catalog_.Find("A")->is_expired);
  EXPECT_EQ(Refusal("B"), "account has expired");
}

TEST_F(CatalogTest, TheImportThatClosesACycleIsRefused) {
  Definition a = Exporter({.subject = "x", .is_service = true});
  Definition b = Importer("B", "x", true);
  b.options.exports = a.options.exports;
  Put(a);
  Put(b);
  a.options.imports = {{"B", "x", true}};
  Put(a);
  EXPECT_EQ(Refusal("A"), "import forms a cycle");
  EXPECT_EQ(Refusal("B"), "");
}

TEST_F(CatalogTest, AChangeLeavesOtherAccountsAndOtherImportsAlone) {
  Definition exporter = Exporter({.subject = "ev.*"});
  Put(exporter);
  for (int i = 0; i < 100; ++i) Put(Importer("B" + std::to_string(i), "ev.x"));
  exporter.options.exports.push_back({.subject = "more"});
  EXPECT_EQ(Put(exporter), 1);
  const LinkPointer link = catalog_.Find("B7")->routing->streams.front();
  Definition importer = Importer("B7", "ev.x");
  importer.options.max_connections = 3;
  EXPECT_EQ(Put(importer), 1);
  EXPECT_EQ(catalog_.Find("B7")->routing->streams.front(), link);
}

TEST_F(CatalogTest, AReloadReplacesOnlyConfiguredAccounts) {
  Options options;
  options.access.accounts = {{.name = "C"}, {.name = "D"}};
  catalog_.Configure(options);
  Put(Exporter({.subject = "ev"}));
  options.access.accounts.pop_back();
  catalog_.Configure(options);
  const Changes changes = catalog_.TakeChanges(100);
  ASSERT_EQ(changes.size(), 1);
  EXPECT_EQ(changes[0].id, ids_["D"]);
  EXPECT_EQ(changes[0].version, nullptr);
  EXPECT_NE(catalog_.Find("A"), nullptr);
}

TEST_F(CatalogTest, AnInvalidMappingChangesNothing) {
  EXPECT_FALSE(catalog_.Put({{.name = "A", .mappings = {{"a.*", {{"b.$2"}}}}}, std::nullopt}).ok());
  EXPECT_TRUE(catalog_.TakeChanges(100).empty());
}

}  // namespace
}  // namespace martlet::accounts
