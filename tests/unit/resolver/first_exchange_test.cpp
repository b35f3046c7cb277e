#include "resolver/first_exchange.h"

#include <gtest/gtest.h>

namespace martlet::resolver {
namespace {

TEST(FirstExchangeTest, OnlyAServerThatDoesNotWaitEndsItEarly) {
  FirstExchange first;
  first.OnExpected();
  first.OnEnd(/*sender_waits=*/true);
  EXPECT_FALSE(first.is_over());
  first.OnEnd(/*sender_waits=*/false);
  EXPECT_TRUE(first.is_over());
}

TEST(FirstExchangeTest, AnAnswerWithAGapDoesNotCount) {
  FirstExchange first;
  first.OnGap();
  first.OnEnd(/*sender_waits=*/false);
  first.OnQuietOver();
  EXPECT_FALSE(first.is_over());
  first.OnEnd(/*sender_waits=*/false);
  EXPECT_TRUE(first.is_over());
}

TEST(FirstExchangeTest, OnlyAnAnswerUnderWayOutlastsTheQuietTime) {
  FirstExchange first;
  first.OnExpected();
  first.OnUnheard();
  EXPECT_FALSE(first.is_over());
  first.OnExpected();
  first.OnQuietOver();
  EXPECT_FALSE(first.is_over());
  first.OnUnheard();
  EXPECT_TRUE(first.is_over());
}

}  // namespace
}  // namespace martlet::resolver
