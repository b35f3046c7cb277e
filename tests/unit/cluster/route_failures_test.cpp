// What the mesh says of servers to which it has no route.
#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

TEST(RouteFailures, TheTimeWithoutARouteBeginsWithTheLossOfTheLastOne) {
  Script a(WithRoute(Plain()));
  a.Start();
  a.DialFails();
  AcceptFrom(a, 1, "B");
  a.Pass(1000);
  a.Dialed(2);
  a.Hear(2, InfoOf("B"));
  a.Hear(1, "PONG");  // so the second one is closed as a duplicate
  a.Pass(60'000);
  EXPECT_TRUE(a.mesh().Members(a.now_ms()).at(0).is_connected());

  a.Hear(1, "[FIN]");
  a.Pass(1200);
  a.DialFails();
  const auto members = a.mesh().Members(a.now_ms());
  ASSERT_EQ(members.size(), 1U);
  EXPECT_EQ(members[0].name, "B");
  EXPECT_EQ(members[0].state, proto::MemberView::State::kMissing);
  EXPECT_EQ(members[0].failing_ms, 1200U);
}

}  // namespace
}  // namespace martlet::cluster
