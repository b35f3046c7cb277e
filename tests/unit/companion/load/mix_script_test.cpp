#include "companion/load/mix_script.h"

#include <bit>

#include <gtest/gtest.h>

#include "mix_plan.h"

namespace martlet::load {
namespace {

TEST(MixScript, HasTheSharesOfTheManual) {
  Plan plan = MixPlan(100'000);
  plan.rate = 10'000;
  const MixLayout layout(plan);
  MixScript script(plan, layout, MakeZipf(plan));
  constexpr int kCount = 100'000;
  double small = 0, large = 0, headers = 0, requests = 0, own = 0, churned = 0, deliveries = 0;
  for (int i = 0; i < kCount; ++i) {
    const auto [message, shape, churn] = script.Next();
    ASSERT_GE(shape.payload_bytes, kMixPayloadBytesMin);
    ASSERT_LE(shape.payload_bytes, kMixPayloadBytesMax);
    small += shape.payload_bytes <= 256;
    large += shape.payload_bytes > 4096;
    headers += !shape.headers.empty();
    requests += shape.request;
    own += shape.own_subscription;
    churned += churn.has_value();
    deliveries += std::popcount(layout.AudienceOf(message.subject, shape.request));
  }
  EXPECT_NEAR(small / kCount, 0.70, 0.01);
  EXPECT_NEAR(large / kCount, 0.01, 0.002);
  EXPECT_NEAR(headers / kCount, 0.30, 0.01);
  EXPECT_NEAR(requests / kCount, 0.10, 0.005);
  EXPECT_NEAR(own / requests, 0.10, 0.02);
  EXPECT_EQ(churned, kCount / 100);
  EXPECT_NEAR(deliveries / kCount, 2.3, 0.15);
  EXPECT_NEAR(static_cast<double>(script.next_due()), 10e9, 0.2e9);
}

TEST(MixScript, DependsOnlyOnThePlan) {
  Plan plan = MixPlan(1000);
  plan.rate = 1000;
  const std::string first = DescribeMixSchedule(plan, 500);
  EXPECT_EQ(first, DescribeMixSchedule(plan, 500));
  ++plan.seed;
  EXPECT_NE(first, DescribeMixSchedule(plan, 500));
}

TEST(MixScript, TheSizeOfThePlanLimitsPayloads) {
  Plan plan = MixPlan(1);
  plan.size_bytes = 64;
  for (uint64_t i = 0; i < 1000; ++i) EXPECT_LE(MixShapeOf(plan, i).payload_bytes, 64U);
}

TEST(MixMessage, SurvivesAShorterPayloadAndDetectsEachChangedByte) {
  const Contents contents(1, kMixPayloadBytesMax);
  const MixMessage sent = {.number = 1ULL << 39, .subject = 7, .position = 65535, .due_ns = 9};
  std::string payload(100, '\0');
  contents.WriteShorter(sent.ToHead(), payload.size(), payload.data());
  Head head;
  ASSERT_TRUE(contents.ReadShorter(payload, head));
  EXPECT_EQ(MixMessage::From(head).number, sent.number);
  EXPECT_EQ(MixMessage::From(head).position, sent.position);
  EXPECT_FALSE(contents.ReadShorter("", head));
  for (char& byte : payload) {
    byte ^= 1;
    EXPECT_FALSE(contents.ReadShorter(payload, head));
    byte ^= 1;
  }
}

}  // namespace
}  // namespace martlet::load
