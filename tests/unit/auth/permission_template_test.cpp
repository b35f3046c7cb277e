#include "auth/permission_template.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

// "allowed ... !denied ...", or "error".
std::string Expanded(const UserClaims& user, const SubjectRules& subscribe) {
  PermissionRules rules = {.subscribe = subscribe};
  if (!ExpandTemplate(user, {.name = "shop", .tags = {"zone:eu"}}, rules).ok()) return "error";
  std::string text;
  for (const std::string& entry : rules.subscribe.allow) text += entry + ";";
  for (const std::string& entry : rules.subscribe.deny) text += "!" + entry + ";";
  return text;
}

TEST(PermissionTemplateTest, KnowsAllFunctions) {
  EXPECT_EQ(Expanded({.key = "U", .issuer_account = "A", .name = "ann.lee"},
                     {.allow = {"{{ Name() }}.{{subject()}} q",
                                "{{account-name()}}.{{account-subject()}}.{{account-tag(Zone)}}"}}),
            "ann.lee.U q;shop.A.eu;");
  EXPECT_EQ(Expanded({}, {.allow = {"{{other()}}"}}), "error");
}

TEST(PermissionTemplateTest, CombinesTagsButKeepsOneValueForEach) {
  EXPECT_EQ(Expanded({.tags = {"a:1", "a:2", "b:3", "b:4"}},
                     {.allow = {"{{tag(a)}}.{{tag(b)}}.{{tag(a)}}"}}),
            "1.3.1;2.3.2;1.4.1;2.4.2;");
}

TEST(PermissionTemplateTest, AnUnfitValueNeverWidensPermissions) {
  for (const char* name : {"", "a b", "a\tb", "a.", "a..b"}) {
    EXPECT_EQ(Expanded({.name = name}, {.allow = {"{{name()}}*"}}), "!>;") << name;
    EXPECT_EQ(Expanded({.name = name}, {.deny = {"u.{{name()}}"}}), "error") << name;
  }
  EXPECT_EQ(Expanded({}, {.deny = {"{{tag(a)}}"}}), "error");
  EXPECT_EQ(Expanded({.name = "a.*"}, {.allow = {"{{name()}}"}}), "error");
}

TEST(PermissionTemplateTest, DotsAreRefusedWhereTheyReachAnotherUser) {
  const UserClaims user = {.key = "U", .name = "ann.lee", .tags = {"team:x", "site:a", "site:b.c"}};
  const std::vector<std::vector<std::string>> templates = {{"u.{{name()}}.>"},
                                                           {"u.{{ name() }}.*.>"},
                                                           {"_INBOX_{{name()}}.>"},
                                                           {"u.{{tag(site)}}.>"},
                                                           {"u.{{name()}}", "u.{{name()}}.*"},
                                                           {"u.{{name()}}", "u.{{name()}}.lee"},
                                                           {"u.{{name()}}", "u.{{subject()}}.>"},
                                                           {"u.{{name()}}.{{tag(team)}}"},
                                                           {"{{name()}}.a.b", "ann.lee.{{name()}}"},
                                                           {"jobs {{name()}}.>"}};
  for (const auto& allow : templates)
    EXPECT_EQ(Expanded(user, {.allow = allow}), "error") << allow[0];

  PermissionRules rules = {.publish = {.allow = {"u.{{name()}}"}},
                           .subscribe = {.allow = {"u.{{name()}}.*"}}};
  EXPECT_FALSE(ExpandTemplate(user, {}, rules).ok());
  for (const char* entry : {"{{account-name()}}.>", "{{account-tag(zone)}}.>"}) {
    rules = {.publish = {.allow = {entry}}};
    EXPECT_FALSE(ExpandTemplate({}, {.name = "a.b", .tags = {"zone:a.b"}}, rules).ok()) << entry;
  }
}

TEST(PermissionTemplateTest, HarmlessDotsStay) {
  const UserClaims user = {.key = "U", .name = "ann@example.com", .tags = {"team:x"}};
  const std::vector<std::vector<std::string>> templates = {
      {"u.{{name()}}", "_INBOX.>", "u.>"},
      {"u.{{name()}}.*"},
      {"u.{{name()}}.in", "u.{{name()}}.out"},
      {"u.{{name()}}", "_INBOX_{{subject()}}.>", "{{tag(team)}}.>", "{{account-name()}}.>"},
      {"t.{{tag(team)}}.{{name()}}"},
      {"u.{{name()}}.{{account-name()}}"},
      {"u.{{ name() }} {{ tag(team) }}", "jobs.> {{name()}}"}};
  for (const auto& allow : templates)
    EXPECT_NE(Expanded(user, {.allow = allow}), "error") << allow[0];
  EXPECT_EQ(Expanded(user, {.deny = {"u.{{name()}}.>"}}), "!u.ann@example.com.>;");
}

TEST(PermissionTemplateTest, TheCheckOfDotsIsBounded) {
  const SubjectRules rules = {.allow = std::vector<std::string>(2000, "u.{{name()}}")};
  EXPECT_NE(Expanded({.name = "ann"}, rules), "error");
  EXPECT_EQ(Expanded({.name = "ann.lee"}, rules), "error");
}

TEST(PermissionTemplateTest, AValueIsNotExpandedAgain) {
  EXPECT_EQ(
      Expanded({.key = "U", .name = "{{subject()}}"}, {.allow = {"{{name()}}.{{subject()}}"}}),
      "{{subject()}}.U;");
}

TEST(PermissionTemplateTest, TheResultIsBounded) {
  UserClaims user = {.name = std::string(kExpandedBytesMax / 2, 'n')};
  for (int i = 0; i < 64; ++i) {
    for (const char* tag : {"a:", "b:"}) user.tags.push_back(tag + std::to_string(i));
  }
  EXPECT_NE(Expanded(user, {.allow = {"{{tag(a)}}.{{tag(b)}}"}}), "error");
  EXPECT_EQ(Expanded(user, {.allow = {"{{tag(a)}}.{{tag(b)}}", "{{tag(a)}}"}}), "error");
  EXPECT_EQ(Expanded(user, {.allow = {"{{name()}}.{{tag(a)}}"}}), "error");
}

}  // namespace
}  // namespace martlet::auth
