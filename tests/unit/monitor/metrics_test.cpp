#include <array>
#include <string>

#include <gtest/gtest.h>

#include "metrics/exposition.h"
#include "monitor/diagnoses.h"
#include "monitor/server_metrics.h"

namespace martlet::monitor {
namespace {

TEST(Exposition, ALabelCannotEndItsSample) {
  std::string text;
  metrics::Exposition(text).Single({"martlet_x_total", "X."}, UINT64_MAX,
                                   metrics::Labels().With("a", "\"} 1\nb\\\xff"));
  EXPECT_EQ(text,
            "# HELP martlet_x_total X.\n# TYPE martlet_x_total counter\n"
            R"(martlet_x_total{a="\"} 1\\nb\\\\xff"} 18446744073709551616)"
            "\n");
}

TEST(Exposition, ABucketIncludesItsEnd) {
  metrics::Histogram one;
  metrics::Histogram two;
  one.Add(0);
  one.Add(1000, 2);
  two.Add(1001);
  two.Add(4000);
  two.Add(60'000'000'000);
  std::string text;
  const std::array<const metrics::Histogram*, 2> parts = {&one, &two};
  metrics::Exposition(text).Sum({"t", "T."}, parts);
  for (const char* line :
       {R"({le="1e-06"} 3)", R"({le="2e-06"} 4)", R"({le="4e-06"} 5)", R"({le="8.388608"} 5)",
        R"({le="+Inf"} 6)", "t_sum 60.000007", "t_count 6"}) {
    EXPECT_NE(text.find(line), text.npos) << line << "\n" << text;
  }
}

TEST(AccountTraffic, AClientThatAWalkMissesLowersNoTotal) {
  AccountTraffic traffic;
  Summary summary;
  summary.accounts["A"].clients.in_msgs = 7;
  traffic.Update({{"A", {.in_msgs = 1}}}, summary);
  traffic.Update({{"A", {.in_msgs = 1}}}, {});
  EXPECT_EQ(traffic.totals().at("A").in_msgs, 8U);
  traffic.Update({{"A", {.in_msgs = 9}}}, {});
  EXPECT_EQ(traffic.totals().at("A").in_msgs, 9U);
}

TEST(Diagnoses, MixedVersionsAreListedByServer) {
  Diagnoses found;
  std::vector<PeerSum> peers = {{{.name = "n2", .software = "Martlet 1"}}};
  DiagnoseMesh(peers, "n1", "Martlet 1", found);
  EXPECT_TRUE(found.empty());
  peers.push_back({{.name = "n3", .software = "nats-server 2"}});
  DiagnoseMesh(peers, "n1", "Martlet 1", found);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].text,
            "The servers run different versions: Martlet 1 on n1, n2; nats-server 2 on n3.");
}

}  // namespace
}  // namespace martlet::monitor
