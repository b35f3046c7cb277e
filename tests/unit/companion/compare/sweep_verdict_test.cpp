#include "companion/compare/sweep_verdict.h"

#include <gtest/gtest.h>

namespace martlet::compare {
namespace {

using report::StepFigures;
using report::StepVerdict;

constexpr StepFigures kGoodStep = {.sent_rate = 1000,
                                   .achieved_rate = 1000,
                                   .seconds = 1,
                                   .p50_ns = 1e5,
                                   .p99_ns = 9e5,
                                   .sender_delay_p99_ns = 1e4};

StepVerdict At1000(const StepFigures& figures, bool poisson = false) {
  return JudgeStep(1000, poisson, figures, 1e6);
}

TEST(JudgeStep, PassesOnlyUnderTheBound) {
  StepFigures figures = kGoodStep;
  EXPECT_EQ(At1000(figures), StepVerdict::kPassed);
  figures.p99_ns = 1e6;
  EXPECT_EQ(At1000(figures), StepVerdict::kAboveBound);
}

TEST(JudgeStep, ALowLatencyDoesNotExcuseALowRate) {
  StepFigures figures = kGoodStep;
  figures.achieved_rate = 960;
  EXPECT_EQ(At1000(figures), StepVerdict::kNotAchieved);
}

TEST(JudgeStep, PoissonArrivalsMayScatter) {
  StepFigures figures = kGoodStep;
  figures.sent_rate = figures.achieved_rate = 900;
  EXPECT_EQ(At1000(figures, true), StepVerdict::kPassed);
  figures.achieved_rate = 800;
  EXPECT_EQ(At1000(figures, true), StepVerdict::kNotAchieved);
}

TEST(JudgeStep, NothingMeasuredDoesNotPass) {
  StepFigures figures = kGoodStep;
  figures.p99_ns = 0;
  EXPECT_EQ(At1000(figures), StepVerdict::kNotAchieved);
  EXPECT_EQ(At1000({}), StepVerdict::kNotAchieved);
}

TEST(JudgeStep, BlamesTheClientForALowRateUnlessItWasHeldBack) {
  StepFigures figures = kGoodStep;
  figures.sent_rate = figures.achieved_rate = 500;
  EXPECT_EQ(At1000(figures), StepVerdict::kClientLimit);
  figures.held_back = true;
  EXPECT_EQ(At1000(figures), StepVerdict::kNotAchieved);
}

TEST(JudgeStep, BlamesALateClientUnlessTheServerWasMuchLater) {
  StepFigures figures = kGoodStep;
  figures.sender_delay_p99_ns = 6e5;
  EXPECT_EQ(At1000(figures), StepVerdict::kClientLimit);
  figures.p99_ns = 5e7;
  EXPECT_EQ(At1000(figures), StepVerdict::kAboveBound);
}

TEST(MedianOf, ARoundWithoutLatencyIsTheSlowest) {
  EXPECT_EQ(MedianOf({{.p99_ns = 0}, {.p99_ns = 1}, {.p99_ns = 5}}).p99_ns, 5);
  EXPECT_EQ(MedianOf({{.p99_ns = 0}, {.p99_ns = 1}}).p99_ns, 0);
}

TEST(StepFiguresOf, MessagesInBuffersAreNotAchieved) {
  load::Result result;
  result.seconds = 2;
  result.sent = 100;
  result.delivered = 100;
  result.latencies.push_back({"intended", "", measure::Histogram()});
  for (int i = 0; i < 400; ++i) result.latencies[0].histogram.Record(1000);
  const StepFigures figures = StepFiguresOf(result);
  EXPECT_EQ(figures.sent_rate, 50);
  EXPECT_EQ(figures.achieved_rate, 12.5);
  EXPECT_EQ(figures.p99_ns, 1000);
}

TEST(HighestRate, CountsOnlyStepsThatPassed) {
  std::vector<report::SweepStep> steps;
  for (const StepVerdict verdict :
       {StepVerdict::kAboveBound, StepVerdict::kPassed, StepVerdict::kClientLimit,
        StepVerdict::kNotAchieved, StepVerdict::kFailed, StepVerdict::kFaulty}) {
    steps.emplace_back().verdict = verdict;
    steps.back().rate = static_cast<double>(steps.size());
  }
  EXPECT_EQ(HighestRate(steps), 2);
  EXPECT_EQ(HighestRate({}), 0);
}

}  // namespace
}  // namespace martlet::compare
