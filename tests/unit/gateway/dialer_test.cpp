// Attempts to reach other clusters.
#include "script.h"

namespace martlet::gateway {
namespace {

TEST(GatewayDialer, ARoundTriesEachAddressOnceInRandomOrder) {
  std::map<Texts, int> orders;
  for (uint64_t seed = 1; seed <= 16; ++seed) {
    Script script(Listing("B", {"nats://10.0.1.1:7222", "nats://10.0.1.2:7222"}), {}, seed);
    ++orders[{script.Miss(), script.Miss()}];
    script.Pass(999);
    EXPECT_TRUE(script.dials.empty());
    script.Pass(1);
    EXPECT_EQ(script.dials.size(), 1U);
  }
  EXPECT_EQ(orders.size(), 2U);
  for (const auto& [order, count] : orders) EXPECT_NE(order[0], order[1]);
}

TEST(GatewayDialer, BackoffDoublesUpToThirtySeconds) {
  Settings settings = Listing("B", {"nats://10.0.1.1:7222"});
  settings.options.connect_backoff = true;
  Script script(settings);
  for (const uint64_t seconds : {1U, 2U, 4U, 8U, 16U, 30U, 30U}) {
    script.Miss();
    EXPECT_EQ(script.gateways->NextTimer(), script.now_ms + seconds * 1000);
    script.Pass(seconds * 1000);
  }
  EXPECT_EQ(script.errors, Texts{R"(Error connecting to explicit gateway "B" (10.0.1.1:7222) at )"
                                 "10.0.1.1:7222 (attempt 1): refused"});
}

TEST(GatewayDialer, ALostLinkIsDialledAtOnceAndARefusedOneAfterADelay) {
  Script script(Listing("B", {"nats://10.0.1.1:7222"}));
  LinkId link = script.Outbound(InfoOf("B"));
  script.Pass(5000);
  script.End(link);
  script.Pass(100);
  EXPECT_EQ(script.View().down_ms, 100U);
  link = script.Outbound(InfoOf("B"));
  script.Give(cluster::ErrorCame{link, "'Authorization Violation'"});
  script.End(link);
  script.Pass(800);
  EXPECT_TRUE(script.dials.empty());
  EXPECT_EQ(script.errors, Texts{"Gateway Error 'Authorization Violation'"});
  EXPECT_EQ(script.View().down_ms, 900U);
  script.Pass(200);
  EXPECT_EQ(script.dials.size(), 1U);
}

TEST(GatewayDialer, ADiscoveredClusterIsDialledQuietlyForADay) {
  Script script(Plain());
  script.Give(cluster::GatewayNews{"B", {"10.0.1.1:7222"}});
  const uint64_t began_ms = script.now_ms;
  script.Miss();
  EXPECT_EQ(script.Known(), Texts());
  while (script.gateways->NextTimer() != UINT64_MAX) {
    ASSERT_LE(script.gateways->NextTimer(), script.now_ms + 30'000);
    script.Pass(script.gateways->NextTimer() - script.now_ms);
    script.Miss();
  }
  EXPECT_EQ((script.now_ms - began_ms) / 3'600'000, 24U);
  EXPECT_EQ(script.errors.size(), 1U);
}

TEST(GatewayDialer, AnInboundLinkKeepsADiscoveredClusterKnown) {
  Script script(Plain());
  const LinkId link = script.Inbound(InfoOf("B"));
  script.Miss();
  EXPECT_EQ(script.Known(), Texts{"B"});
  script.End(link);
  script.Pass(1000);
  script.Miss();
  EXPECT_EQ(script.Known(), Texts());
}

TEST(GatewayDialer, ANumericAddressMayShowTheCertificateOfANamedOne) {
  Script script(Listing("B", {"nats://b.example:7222"}));
  const cluster::DialId dial = script.names.at(0).dial;
  script.Give(cluster::Resolved{dial, {{"10.0.1.9", 7222}}});
  EXPECT_EQ(script.gateways->DestinationOf(dial).value().tls_hosts, Texts{"b.example"});
  const LinkId link = script.Outbound(InfoOf("B"));
  script.Pass(1000);
  script.End(link);
  script.Pass(100);
  script.Give(cluster::Resolved{script.names.back().dial, {}, "no such host"});
  EXPECT_EQ(script.gateways->DestinationOf(script.dials.at(0).dial).value().tls_hosts,
            (Texts{"b.example", "10.0.1.1"}));
}

}  // namespace
}  // namespace martlet::gateway
