#include "monitor/system_requests.h"

#include <string>

#include <gtest/gtest.h>

#include "monitor/accounts.h"
#include "sample_server.h"

namespace martlet::monitor {
namespace {

std::string Path(std::string_view subject, std::string_view options = {}) {
  return PathOf(TargetOf(subject), options);
}

TEST(SystemRequests, LeadToTheEndpointWithTheSameAnswer) {
  EXPECT_EQ(TargetOf("$SYS.REQ.SERVER.PING").what, "STATSZ");
  EXPECT_EQ(Path("$SYS.REQ.SERVER.PING.VARZ"), "/varz");
  EXPECT_EQ(Path("$SYS.REQ.SERVER.NID.CONNZ",
                 R"({"auth":true,"limit":5,"state":2,"user":"a&b","subscriptions_detail":true})"),
            "/connz?auth=1&limit=5&state=any&user=a%26b&subs=detail");
  EXPECT_EQ(Path("$SYS.REQ.SERVER.PING.JSZ", R"({"consumer":true,"leader_only":true})"),
            "/jsz?consumers=1&leader-only=1");
  EXPECT_EQ(
      Path("$SYS.REQ.SERVER.PING.HEALTHZ", R"({"account":"A","stream":"S","js-meta-only":true})"),
      "/healthz?account=A&stream=S&js-meta-only=1");
  EXPECT_EQ(Path("$SYS.REQ.SERVER.PING.RAFTZ", R"({"account":"A","group":"g"})"),
            "/raftz?acc=A&group=g");
  EXPECT_EQ(Path("$SYS.REQ.ACCOUNT.A.CONNZ"), "/connz?acc=A");
  EXPECT_EQ(Path("$SYS.REQ.ACCOUNT.PING.STATZ"), "/accstatz");
  EXPECT_EQ(Path("$SYS.REQ.SERVER.PING.NOPE"), "");
}

TEST(SystemRequests, AFilterLeavesOnlySomeServers) {
  SampleServer server;
  server.info.cluster = "east";
  server.options.server_tags = {"ssd"};
  EXPECT_EQ(Concerns(server.Look(), ""), true);
  EXPECT_EQ(Concerns(server.Look(), R"({"cluster":"eas","tags":["ssd"]})"), true);
  EXPECT_EQ(Concerns(server.Look(), R"({"cluster":"eas","exact_match":true})"), false);
  EXPECT_EQ(Concerns(server.Look(), R"({"tags":["hdd"]})"), false);
  EXPECT_EQ(Concerns(server.Look(), "{"), std::nullopt);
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
  ServerSnapshot look = server.Look();
  look.accounts["A"] = {.in_msgs = 10, .slow_consumers = 1};
  look.accounts["B"];
  AccountsInquiry inquiry(AccstatzQuery(), 1);
  Piece piece;
  ASSERT_EQ(inquiry.Next(piece), 0U);
  piece.connections.push_back({.in_msgs = 5, .subscriptions = 2, .account = "A"});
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
