#include "cluster/route_url.h"

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

TEST(RouteUrl, HasBracketsAroundIpv6) {
  EXPECT_EQ(RouteUrl("10.0.0.3", 6222), "nats-route://10.0.0.3:6222/");
  EXPECT_EQ(RouteUrl("fe80::1", 6222), "nats-route://[fe80::1]:6222/");
}

TEST(RouteUrl, IsTheSameOnlyWithTheSameUser) {
  EXPECT_TRUE(SameUrl(Route("nats://u:p@b:6222"), Route("nats://u:p@b:6222")));
  EXPECT_FALSE(SameUrl(Route("nats://u:p@b:6222"), Route("nats://u:q@b:6222")));
}

TEST(RouteUrl, LeadsToTheHostOrTheAddressThatIsTold) {
  proto::RouteInfo info;
  info.host = "b.example";
  info.port = 6222;
  info.ip = "nats-route://10.0.0.2:6222/";
  EXPECT_TRUE(LeadsTo(Route("nats://u:p@B.example:6222"), info));
  EXPECT_TRUE(LeadsTo(Route("nats://10.0.0.2:6222"), info));
  EXPECT_FALSE(LeadsTo(Route("nats://10.0.0.2:6223"), info));
}

TEST(RouteUrl, OnlyTheFirstNameStandsInForAnAddress) {
  using Hosts = std::vector<std::string>;
  const std::vector routes = {Route("nats://10.0.0.1:1"), Route("nats://a:1"), Route("nats://b:1")};
  EXPECT_EQ(AcceptedHosts("10.0.0.2", routes), (Hosts{"a", "10.0.0.2"}));
  EXPECT_EQ(AcceptedHosts("10.0.0.2", {routes[0]}), Hosts{"10.0.0.2"});
  EXPECT_EQ(AcceptedHosts("b", routes), Hosts{"b"});
}

}  // namespace
}  // namespace martlet::cluster
