#include "control/peer/links.h"

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

TEST(Links, GoToTheShardWithTheFewest) {
  Links links(2);
  EXPECT_EQ(links.Add(7, {}), 0u);
  EXPECT_EQ(links.Add(8, {}), 1u);
  links.Remove(8);
  EXPECT_EQ(links.Add(9, {}), 1u);
  EXPECT_EQ(links.size(), 2u);
}

TEST(Links, AreFoundUntilTheyAreRemoved) {
  Links links(1);
  links.Add(7, {"127.0.0.1", 6222});
  ASSERT_NE(links.Find(7), nullptr);
  EXPECT_EQ(links.Find(7)->remote.port, 6222);
  links.Remove(7);
  EXPECT_EQ(links.Find(7), nullptr);
}

}  // namespace
}  // namespace martlet::control
