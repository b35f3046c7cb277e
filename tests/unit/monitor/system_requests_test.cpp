#include "monitor/system_requests.h"

#include <functional>
#include <string>

#include <gtest/gtest.h>

#include "monitor/endpoints.h"
#include "sample_server.h"

namespace martlet::monitor {
namespace {

std::optional<Wish> WishOf(const std::string& subject, std::string_view options = {}) {
  Query query = Query::OfJson(options);
  return ReadSystemRequest(TargetOf("$SYS.REQ." + subject), query);
}

template <class T>
T As(const std::string& subject, std::string_view options = {}) {
  return std::get<T>(WishOf(subject, options).value());
}

TEST(SystemRequests, HaveTheOptionsOfTheirEndpoints) {
  EXPECT_TRUE(std::holds_alternative<StatszQuery>(*WishOf("SERVER.PING")));
  EXPECT_EQ(As<PlainQuery>("SERVER.PING.VARZ").page, &Varz);
  const auto connz = As<ConnzQuery>(
      "SERVER.NID.CONNZ", R"({"auth":true,"limit":4,"LIMIT":5,"state":2,"user":"a&b","sort":null,
                              "subscriptions_detail":true,"subscriptions":false})");
  EXPECT_TRUE(connz.auth && connz.open && connz.closed && connz.subs_detail);
  EXPECT_EQ(connz.limit, 5);
  EXPECT_EQ(connz.user, "a&b");
  const auto jsz = As<JszQuery>("SERVER.PING.JSZ", R"({"consumer":true,"leader_only":true})");
  EXPECT_TRUE(jsz.leader_only && jsz.question.consumers);
  const auto healthz = As<HealthzQuery>("SERVER.PING.HEALTHZ",
                                        R"({"account":"A","stream":"S","js-meta-only":true})");
  EXPECT_EQ(healthz.question.account + healthz.question.stream, "AS");
  EXPECT_FALSE(healthz.checks_streams);
  const auto raftz = As<RaftzQuery>("SERVER.PING.RAFTZ", R"({"account":"A","group":"g"})");
  EXPECT_EQ(raftz.question.account + raftz.group, "Ag");
  EXPECT_EQ(As<ClientCommand>("SERVER.NID.KICK", R"({"cid":7})").cid, 7);
  EXPECT_TRUE(As<AccstatzQuery>("ACCOUNT.PING.STATZ").accounts.empty());
}

TEST(SystemRequests, NoOptionLeadsOutOfTheAccountInTheSubject) {
  const std::string other = R"({"acc":"B","account":"B"})";
  EXPECT_EQ(As<ConnzQuery>("ACCOUNT.A.CONNZ", other).account, "A");
  EXPECT_EQ(As<SubszQuery>("ACCOUNT.A.SUBSZ", other).account, "A");
  EXPECT_EQ(As<JszQuery>("ACCOUNT.A.JSZ", other).question.account, "A");
  EXPECT_EQ(As<AccountzQuery>("ACCOUNT.A.INFO", other).account, "A");
  EXPECT_EQ(As<AccstatzQuery>("ACCOUNT.A.STATZ", R"({"accounts":["B"]})").accounts,
            std::vector<std::string>{"A"});
  for (const char* const subject : {"ACCOUNT.A.VARZ", "ACCOUNT.A.RELOAD", "ACCOUNT.A.KICK",
                                    "SERVER.PING.KICK", "SERVER.PING.NOPE"}) {
    EXPECT_FALSE(WishOf(subject)) << subject;
  }
}

TEST(SystemRequests, AWrongTypeIsAnErrorAndNeverADefault) {
  for (const char* const options : {"{", "[]", R"({"limit":"5"})", R"({"limit":1.5})",
                                    R"({"auth":1})", R"({"acc":5})", R"({"cid":-1})"}) {
    EXPECT_EQ(As<http::Response>("SERVER.PING.CONNZ", options).status, 400) << options;
  }
  EXPECT_EQ(As<http::Response>("ACCOUNT.PING.STATZ", R"({"accounts":[1]})").status, 400);
}

TEST(SystemRequests, AFilterLeavesOnlySomeServers) {
  SampleServer server;
  server.info.cluster = "east";
  server.options.server_tags = {"ssd"};
  const auto concerns = [&](std::string_view options) {
    Query query = Query::OfJson(options);
    return Concerns(server.options, server.info, query);
  };
  EXPECT_TRUE(concerns(""));
  EXPECT_TRUE(concerns(R"({"cluster":"eas","tags":["ssd"]})"));
  EXPECT_FALSE(concerns(R"({"cluster":"eas","exact_match":true})"));
  EXPECT_FALSE(concerns(R"({"tags":["hdd"]})"));
}

TEST(SystemRequests, TheEnvelopeHoldsTheAnswerOrTheReason) {
  SampleServer server;
  const std::string good = Enveloped(server.Look(), http::JsonResponse(R"({"a":1})"), 7);
  EXPECT_TRUE(good.ends_with(R"("data":{"a":1}})")) << good;
  EXPECT_NE(good.find(R"("seq":7)"), std::string::npos);
  const std::string bad = Enveloped(server.Look(), http::TextResponse(400, "no"), 8);
  EXPECT_TRUE(bad.ends_with(R"("error":{"code":400,"description":"no"}})")) << bad;
}

TEST(Accounts, OpenAndClosedConnectionsCountTogether) {
  SampleServer server;
  server.options.access.accounts = {{.name = "A"}, {.name = "B"}};
  server.Configure();
  server.closed[server.catalog.Find("A")->id] = {.in_msgs = 10, .slow_consumers = 1};
  const ServerSnapshot look = server.Look();
  SummaryInquiry inquiry(1, std::bind_front(&Accstatz, AccstatzQuery()));
  Piece piece;
  ASSERT_EQ(inquiry.Next(piece), 0U);
  piece.accounts.push_back(
      {"A", {.connections = 1, .subscriptions = 2, .clients = {.in_msgs = 5}}});
  piece.last = true;
  inquiry.Take(piece);
  ASSERT_EQ(inquiry.Next(piece), std::nullopt);
  const std::string body = inquiry.Answer(look).body;
  EXPECT_NE(body.find("\"acc\": \"A\""), std::string::npos);
  EXPECT_NE(body.find("\"msgs\": 15"), std::string::npos);
  EXPECT_EQ(body.find("\"acc\": \"B\""), std::string::npos);  // nobody is there
}

}  // namespace
}  // namespace martlet::monitor
