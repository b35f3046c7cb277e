#include "auth/callout_rules.h"

#include <utility>

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

Options WithCallout() {
  Options options;
  options.access.accounts = {{.name = "AUTH"}};
  options.access.users = {{.name = "service", .password = "p", .account = "AUTH"},
                          {.name = "neighbour", .password = "p", .account = "AUTH"},
                          {.name = "outside", .password = "p", .proxy_required = true}};
  options.access.auth_callout = {
      .account = "AUTH", .auth_users = {"service"}, .allowed_accounts = {"APP"}};
  return options;
}

TEST(CalloutRulesTest, ConfiguredNeighboursOfTheServiceCannotSeeRequests) {
  const Directory directory(WithCallout().access);
  const UserPointer service = directory.Judge({"service", "p"}, "").user;
  const UserPointer neighbour = directory.Judge({"neighbour", "p"}, "").user;
  EXPECT_TRUE(service->permissions.MayReceive(kCalloutSubject, ""));
  EXPECT_FALSE(service->permissions.MayPublish(kCalloutSubject));
  EXPECT_FALSE(neighbour->permissions.MayReceive(kCalloutSubject, ""));
  EXPECT_FALSE(neighbour->permissions.MayPublish("$SYS._INBOX.x"));
}

TEST(CalloutRulesTest, AWrongPasswordDoesNotAvoidTheProxy) {
  const AccessOptions access = WithCallout().access;
  const Verdict verdict = Directory(access).Judge({"outside", "wrong"}, "");
  EXPECT_EQ(verdict.fault, Verdict::Fault::kProxyRequired);
  EXPECT_FALSE(GoesToCallout(*access.auth_callout, verdict));
}

TEST(CalloutRulesTest, ACalloutAloneRequiresALogin) {
  EXPECT_TRUE(Directory({.auth_callout = AuthCalloutOptions()}).required());
}

TEST(CalloutRulesTest, OrderAndPermissionsOfUsersAreNoInputs) {
  Options next = WithCallout();
  std::swap(next.access.users[0], next.access.users[1]);
  next.access.users[0].permissions.publish.deny = {"x"};
  EXPECT_FALSE(CalloutInputsDiffer(WithCallout(), next));
  next.access.users[0].password = "q";
  EXPECT_TRUE(CalloutInputsDiffer(WithCallout(), next));
}

}  // namespace
}  // namespace martlet::auth
