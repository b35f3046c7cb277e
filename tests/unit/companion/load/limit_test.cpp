// The whole client, both ways, against the sink and the source that it brings along.
#include <gtest/gtest.h>

#include "companion/load/run.h"

namespace martlet::load {
namespace {

class Limit : public ::testing::TestWithParam<IoBackend> {};

TEST_P(Limit, SendsAndReceives) {
  Plan plan;
  plan.scenario = Scenario::kLimit;
  plan.backend = GetParam();
  plan.size_bytes = 16;
  plan.warmup = std::chrono::milliseconds(50);
  // A run counts only what falls into its duration, and one slow turn or a pause of the machine can
  // cover all of a short one. So the duration grows until there is something in it.
  for (plan.duration = std::chrono::milliseconds(100); plan.duration < std::chrono::seconds(10);
       plan.duration *= 4) {
    const auto result = load::Run(plan, {});
    ASSERT_TRUE(result.ok()) << result.status().message();
    ASSERT_FALSE(result->faults.any());
    if (result->Find("limit_sent_per_second")->value > 0 &&
        result->Find("limit_received_per_second")->value > 0) {
      return;
    }
  }
  FAIL() << "no run both sent and received";
}

INSTANTIATE_TEST_SUITE_P(Backends, Limit, ::testing::Values(IoBackend::kAuto, IoBackend::kEpoll));

}  // namespace
}  // namespace martlet::load
