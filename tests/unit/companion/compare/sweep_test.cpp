#include "companion/compare/sweep.h"

#include <gtest/gtest.h>

namespace martlet::compare {
namespace {

/// Servers on ports 1 and 2. The latency in nanoseconds is the rate divided by the port.
class RunSweepTest : public testing::Test {
 protected:
  absl::StatusOr<report::Sweep> Sweep() {
    Options options;
    for (const uint16_t port : std::vector<uint16_t>{1, 2}) {
      Server& server = options.servers.emplace_back();
      server.label = std::to_string(port);
      server.target.port = port;
    }
    options.rounds = 3;
    options.settle = std::chrono::milliseconds(0);
    return RunSweep(
        options, ladder_,
        [this](const load::Plan& plan, const load::OnInterval&) { return Play(plan); }, nullptr);
  }

  absl::StatusOr<load::Result> Play(const load::Plan& plan) {
    EXPECT_GT(plan.overtime.count(), 0);
    const bool chosen = plan.server.port == 1 && plan.rate == 200;
    if (chosen && !error_.ok()) return error_;
    load::Result result;
    result.seconds = 1;
    result.sent = result.delivered = static_cast<uint64_t>(plan.rate);
    result.faults.lost = chosen ? lost_ : 0;
    result.latencies.push_back({"intended", "", measure::Histogram()});
    result.latencies[0].histogram.Record(static_cast<int64_t>(plan.rate) / plan.server.port);
    return result;
  }

  Ladder ladder_ = {
      .plan = {}, .rates = {400, 100, 200, 100, 800}, .p99_bound = std::chrono::nanoseconds(300)};
  absl::Status error_;  // of the first server at 200 per second
  uint64_t lost_ = 0;   // the same
};

TEST_F(RunSweepTest, FindsTheHighestRateOfEachServer) {
  const auto sweep = Sweep();
  ASSERT_TRUE(sweep.ok()) << sweep.status();
  ASSERT_EQ(sweep->servers[0].steps.size(), 4U);
  EXPECT_EQ(sweep->servers[0].steps[0].rate, 100);
  EXPECT_EQ(sweep->servers[0].highest_rate, 200);
  EXPECT_EQ(sweep->servers[1].highest_rate, 400);
  EXPECT_EQ(ExitStatus(*sweep), kExitOk);
}

TEST_F(RunSweepTest, AFailedRunEndsOnlyItsOwnStep) {
  error_ = absl::UnavailableError("Slow Consumer");
  const auto sweep = Sweep();
  ASSERT_TRUE(sweep.ok()) << sweep.status();
  EXPECT_EQ(sweep->servers[0].steps[1].verdict, report::StepVerdict::kFailed);
  EXPECT_EQ(sweep->servers[0].steps[2].rounds.size(), 3U);
  EXPECT_EQ(sweep->servers[1].steps[1].rounds.size(), 3U);
  EXPECT_EQ(sweep->servers[0].highest_rate, 100);
  EXPECT_EQ(ExitStatus(*sweep), kExitOk);
}

TEST_F(RunSweepTest, ALostMessageFailsTheStepAndTheCommand) {
  lost_ = 1;
  const auto sweep = Sweep();
  ASSERT_TRUE(sweep.ok()) << sweep.status();
  EXPECT_EQ(sweep->servers[0].steps[1].verdict, report::StepVerdict::kFaulty);
  EXPECT_EQ(sweep->servers[0].highest_rate, 100);
  EXPECT_EQ(ExitStatus(*sweep), kExitFaults);
}

TEST_F(RunSweepTest, AServerThatNeverWorksFailsTheCommand) {
  error_ = absl::UnavailableError("connection refused");
  ladder_.rates = {200};
  EXPECT_EQ(ExitStatus(*Sweep()), kExitFaults);
}

TEST_F(RunSweepTest, AnInterruptEndsIt) {
  error_ = absl::CancelledError("interrupted");
  EXPECT_EQ(Sweep().status(), error_);
}

}  // namespace
}  // namespace martlet::compare
