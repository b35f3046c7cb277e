#include "monitor/gatewayz.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "monitor/gateway_health.h"
#include "monitor/statsz.h"
#include "monitor/system_requests.h"
#include "sample_server.h"

namespace martlet::monitor {
namespace {

GatewayInfo GatewayOf(const char* cluster, uint32_t id, bool is_outbound) {
  return {.cluster = cluster,
          .is_outbound = is_outbound,
          .key = is_outbound ? id : 0,
          .connection = {.cid = id,
                         .ip = "10.0.0.1",
                         .port = 7222,
                         .start_ns = kStart,
                         .in_msgs = id,
                         .out_msgs = id}};
}

class GatewayzTest : public testing::Test {
 protected:
  GatewayzTest() {
    server_.options.gateway.name = "east";
    server_.gateway = {7222, "east.example", 7333, {{"north", false}, {"west", true}}};
    shards_[0].gateways = {GatewayOf("west", 9, false), GatewayOf("north", 2, true),
                           GatewayOf("west", 1, true)};
    shards_[2].gateways = {GatewayOf("west", 4, false)};
    shards_[0].interest = {
        {1, "A", "x", ""}, {1, "A", "y", "q"}, {2, "B", "z", ""}, {7, "A", "gone", ""}};
  }

  std::string Page(std::string_view parameters) {
    Query query(parameters);
    GatewayzInquiry inquiry(ReadGatewayz(query), 3);
    return Compact(inquiry);
  }
  std::string Compact(Inquiry& inquiry) {
    std::string body = Drive(inquiry, shards_, server_).body;
    std::erase_if(body, [](char c) { return c == ' ' || c == '\n'; });
    return body;
  }
  Diagnoses Diagnose(const std::vector<GatewayInfo>& links) const {
    Diagnoses found;
    DiagnoseGateways(ByCluster(links, server_.Look()), server_.Look(), found);
    return found;
  }

  SampleServer server_;
  std::vector<SampleShard> shards_{3};
};

TEST_F(GatewayzTest, ListsTheLinksOfAllShardsByClusterAndAge) {
  const std::string page = Page("");
  EXPECT_TRUE(Has(page,
                  R"("name":"east","host":"east.example","port":7333,)"
                  R"("outbound_gateways":{"north":{"configured":false,"connection":{"cid":2,)"));
  EXPECT_TRUE(
      Has(page, R"("west":{"configured":true,"connection":{"cid":1,"kind":"Gateway","ip")"));
  EXPECT_TRUE(Has(page, R"({"west":[{"configured":false,"connection":{"cid":4,)"));
  EXPECT_TRUE(Has(page, R"("cid":9)"));
  EXPECT_FALSE(Has(page, "accounts"));
}

TEST_F(GatewayzTest, CountsAndListsTheInterestOfEachLink) {
  EXPECT_TRUE(Has(Page("accs=1"), R"("num_subs":2,"num_queue_subs":1})"));
  EXPECT_TRUE(Has(Page("accs=1"), R"("interest_only_threshold":1000}]},{"configured")"));
  EXPECT_TRUE(Has(Page("accs=1&subs=1"), R"("num_subs":1,"subscriptions_list":["z"]})"));
  EXPECT_TRUE(Has(Page("accs=1&subs=detail"), R"({"subject":"y","qgroup":"q")"));
  EXPECT_FALSE(Has(Page("accs=1&subs=1"), "gone"));
  EXPECT_FALSE(Has(Page("subs=1"), "subscriptions_list"));
}

TEST_F(GatewayzTest, SelectsACluster) {
  EXPECT_FALSE(Has(Page("gw_name=north&accs=1"), "west"));
  EXPECT_TRUE(Has(Page("gw_name=south"), R"("outbound_gateways":null,"inbound_gateways":{})"));
}

TEST_F(GatewayzTest, StatszSumsTheInboundLinksOfACluster) {
  StatszInquiry inquiry(3, {}, true);
  EXPECT_TRUE(Has(Compact(inquiry),
                  R"({"gwid":1,"name":"west","sent":{"msgs":1,"bytes":0},)"
                  R"("received":{"msgs":13,"bytes":0},"inbound_connections":2})"));
}

TEST_F(GatewayzTest, AClusterWithoutAnOutboundLinkIsDiagnosedWithItsError) {
  server_.gateway->clusters = {{"west", true, {"a:1", "b:2"}, 61'000, "Authorization Violation"}};
  Diagnoses found = Diagnose({});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].kind, "gateway_down");
  EXPECT_EQ(found[0].text,
            "There has been no gateway to cluster \"west\" (a:1, b:2) for 1m1s: "
            "Authorization Violation.");
  EXPECT_TRUE(Has(found[0].fix, "password"));
  found = Diagnose({GatewayOf("west", 1, false)});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].kind, "gateway_one_way");
}

TEST_F(GatewayzTest, OnlyALoneServerMissesAnInboundLinkAndNotAtOnce) {
  server_.gateway->clusters = {{"west", true}};
  GatewayInfo link = GatewayOf("west", 1, true);
  const Diagnoses found = Diagnose({link});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_TRUE(Has(found[0].fix, "east.example:7333"));
  EXPECT_TRUE(Diagnose({link, GatewayOf("west", 2, false)}).empty());
  server_.cluster = ClusterSnapshot{.remotes = 1};
  EXPECT_TRUE(Diagnose({link}).empty());
  server_.cluster.reset();
  link.connection.start_ns = server_.Look().now_ns - kSecond;
  EXPECT_TRUE(Diagnose({link}).empty());
}

TEST_F(GatewayzTest, AnEventShowsNeitherJetStreamNorItsDomain) {
  server_.options.jetstream.enabled = true;
  server_.info.domain = "mine";
  ServerSnapshot look = server_.Look();
  for (const bool hides : {false, true}) {
    look.hides_jetstream = hides;
    const std::string text = Enveloped(look, Statsz(look, {}), 1, "statsz");
    for (const char* const claim : {R"("jetstream":true)", R"("flags":1)", "mine", "max_storage"})
      EXPECT_EQ(Has(text, claim), !hides) << claim;
  }
}

}  // namespace
}  // namespace martlet::monitor
