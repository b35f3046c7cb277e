#include <string>

#include <gtest/gtest.h>

#include "delivery/request_info.h"
#include "leaf/rules.h"

namespace martlet::leaf {
namespace {

const std::vector<std::string> kJetStream = {"$JS.API.>", "$KV.>"};

TEST(LinkRules, AWildcardIsAnnouncedIfSomeOfItMayCome) {
  const Rules rules({.takes = {.allow = {"down.>"}, .deny = {"down.no.>"}}});
  for (const char* filter : {"down.a", "*.z", ">", "$LDS.x", "_R_.p.>"})
    EXPECT_TRUE(rules.Announces(filter)) << filter;
  for (const char* filter : {"up.a", "other.>", "down.no.a", "down.no.*"})
    EXPECT_FALSE(rules.Announces(filter)) << filter;
  EXPECT_TRUE(rules.Takes("down.z"));
  EXPECT_FALSE(rules.Takes("up.z"));
  EXPECT_FALSE(rules.Takes("down..z"));
}

TEST(LinkRules, AnEntryForAQueueGroupDeniesOnlyThatAndAllowsNothing) {
  const Rules rules({.sends = {.allow = {"a q", "b.*"}, .deny = {"b.no q"}}});
  EXPECT_FALSE(rules.Sends("a"));
  EXPECT_FALSE(rules.Sends("a", "q"));
  EXPECT_FALSE(rules.Sends("b.no", "q"));
  EXPECT_TRUE(rules.Sends("b.no", "other"));
  EXPECT_TRUE(rules.Sends("b.no", ""));
  EXPECT_TRUE(rules.Sends("b.yes"));
}

TEST(LinkRules, ARestrictedLeafDoesNotSeeTheResponsesOfOthers) {
  EXPECT_FALSE(Rules({.sends = {.allow = {"a"}}}).Sends("_R_.p.1"));
  EXPECT_TRUE(Rules({.is_spoke = true, .sends = {.allow = {"a"}}}).Sends("_R_.p.1"));
}

TEST(LinkRules, ADomainDoesNotBypassADenial) {
  const Rules narrow({.takes = {.deny = {"$JS.API.STREAM.DELETE.>"}}, .denied = kJetStream});
  EXPECT_TRUE(narrow.DeniesAlias("$JS.API.STREAM.DELETE.s"));
  EXPECT_FALSE(narrow.DeniesAlias("$JS.API.INFO"));
  EXPECT_FALSE(
      Rules({.takes = {.deny = {"$JS.API.>"}}, .denied = kJetStream}).DeniesAlias("$JS.API.INFO"));
}

TEST(LinkRules, RequestInfoNamesTheAccountOfTheLink) {
  const auto bound = [](const std::string& lines) {
    return delivery::BindRequestInfo("NATS/1.0\r\n" + lines + "\r\n", "A").value_or("none");
  };
  EXPECT_EQ(bound("K: v\r\n"), "none");
  EXPECT_EQ(bound("K: v\r\nNats-Request-Info: {\"acc\":\"B\",\"ACC\":\"C\",\"rtt\":5}\r\n"),
            "NATS/1.0\r\nK: v\r\nNats-Request-Info: {\"acc\":\"A\",\"rtt\":5}\r\n\r\n");
  EXPECT_EQ(bound("nats-request-info: {\"user\":\"u\",\r\nNats-Request-Info: {\"acc\":\"B\"}\r\n"),
            "NATS/1.0\r\nNats-Request-Info: {\"acc\":\"A\"}\r\n\r\n");
}

}  // namespace
}  // namespace martlet::leaf
