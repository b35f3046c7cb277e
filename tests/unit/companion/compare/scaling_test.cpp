#include "companion/compare/scaling.h"

#include <set>

#include <gtest/gtest.h>

#include "companion/load/mix_layout.h"
#include "little_server.h"

namespace martlet::compare {
namespace {

using Counts = std::vector<unsigned>;
using CpuList = std::vector<int>;

/// Neighbouring cores are on different nodes, and CPU `cores + i` is the sibling of CPU `i`.
CpuSet Host(int cores, int threads = 1, int nodes = 1) {
  CpuSet set;
  for (int cpu = 0; cpu < cores * threads; ++cpu) {
    set.cpus.push_back(cpu);
    set.core_of.push_back(cpu % cores);
    set.node_of.push_back(cpu % cores % nodes);
  }
  return set;
}

ScalingRequest MixRequest(Counts cores = {}) {
  ScalingRequest request = {.plan = {}, .cores = std::move(cores), .rate = 1000};
  load::MakeMix(request.plan);
  return request;
}

TEST(DefaultCores, DoubleUpToHalfOfTheMachine) {
  EXPECT_EQ(DefaultCores(1), Counts({1}));
  EXPECT_EQ(DefaultCores(2), Counts({1, 2}));
  EXPECT_EQ(DefaultCores(4), Counts({1, 2}));
  EXPECT_EQ(DefaultCores(24), Counts({1, 2, 4, 8, 12}));
  EXPECT_EQ(DefaultCores(384), Counts({1, 2, 4, 8, 16, 32, 64}));
}

TEST(PlanScaling, KeepsServerAndLoadOnCoresAndNodesOfTheirOwn) {
  const CpuSet host = Host(64, 2, 2);
  const auto steps = PlanScaling(MixRequest(), host);
  ASSERT_TRUE(steps.ok()) << steps.status();
  ASSERT_EQ(steps->size(), 6U);
  for (const auto& [step, full_speed, paced] : *steps) {
    std::set<int> taken;
    for (const int cpu : step.server_cpus) {
      EXPECT_EQ(host.node_of[static_cast<size_t>(cpu)], 1);
      taken.insert(cpu % 64);
    }
    EXPECT_EQ(taken.size(), step.cores);
    for (const int cpu : step.load_cpus) EXPECT_FALSE(taken.contains(cpu % 64));
    for (size_t thread = 0; thread < step.cores; ++thread)
      taken.insert(step.load_cpus[thread] % 64);
    EXPECT_EQ(taken.size(), 2 * step.cores) << "a core for each thread of the load";
    EXPECT_FALSE(step.shares_cores);
    EXPECT_EQ(full_speed.threads, static_cast<int>(step.cores));
    EXPECT_EQ(full_speed.rate, 0);
    EXPECT_EQ(paced.rate, 1000.0 * step.cores);
    EXPECT_TRUE(paced.spin);
  }
}

TEST(PlanScaling, ALoadWithTooFewCoresDoesNotSpin) {
  const auto plain = PlanScaling(MixRequest({4, 3, 4}), Host(4));
  ASSERT_EQ(plain->size(), 2U);
  EXPECT_EQ(plain->front().step.load_cpus, CpuList({0}));
  EXPECT_FALSE(plain->front().step.shares_cores || plain->front().paced.spin);
  EXPECT_EQ(plain->back().step.load_cpus, CpuList({0, 1, 2, 3}));
  EXPECT_TRUE(plain->back().step.shares_cores && !plain->back().paced.spin);
  const auto threaded = PlanScaling(MixRequest({2}), Host(2, 2));
  EXPECT_EQ(threaded->front().step.server_cpus, CpuList({0, 1}));
  EXPECT_EQ(threaded->front().step.load_cpus, CpuList({2, 3}));
  EXPECT_TRUE(threaded->front().step.shares_cores);
}

TEST(PlanScaling, RepeatsAFanOutForEachCore) {
  ScalingRequest request = {.plan = {}, .cores = {4}, .rate = 1};
  request.plan.subscribers = 10;
  const load::Plan plan = PlanScaling(request, Host(8))->front().full_speed;
  EXPECT_EQ(plan.topology, load::Topology::kPairs);
  EXPECT_EQ(CpuList({plan.publishers, plan.subscribers, plan.threads}), CpuList({4, 40, 4}));
  request.plan.publishers = 10;
  EXPECT_FALSE(PlanScaling(request, Host(8)).ok()) << "a mesh grows with the square";
}

TEST(PlanScaling, RefusesWhatTheMachineOrTheMixCannotDo) {
  for (const unsigned cores : {0U, 9U})
    EXPECT_FALSE(PlanScaling(MixRequest({cores}), Host(8, 2)).ok());
  EXPECT_FALSE(PlanScaling(MixRequest({65}), Host(256)).ok());
}

/// Runs on one CPU that passes for four cores. The client is the limit from two cores on.
absl::StatusOr<report::Scaling> RunOnFourCores(int threads_that_lose) {
  const CpuSet host = {.cpus = CpuList(4, ReadCpus().cpus.front()), .core_of = {0, 1, 2, 3}};
  Options options;
  Server& server = options.servers.emplace_back();
  server.label = "one";
  server.command = LittleServer();
  options.rounds = 1;
  options.settle = std::chrono::milliseconds(0);
  const auto play = [&](const load::Plan& plan, const load::OnInterval&) {
    load::Result result;
    result.plan = plan;
    result.seconds = 1;
    result.sent = result.delivered = plan.rate > 0 ? static_cast<uint64_t>(plan.rate)
                                                   : 500'000U * static_cast<uint64_t>(plan.threads);
    result.faults.lost = plan.rate == 0 && plan.threads == threads_that_lose ? 1 : 0;
    result.server_known = true;
    result.server_use.user_seconds = result.server_cpu_share = result.client_cpu_share = 1;
    result.server_use.shards = static_cast<unsigned>(plan.threads);
    result.latencies.push_back({"intended", "", measure::Histogram()});
    result.latencies[0].histogram.Record(100);
    return result;
  };
  return RunScaling(options, {.plan = {}, .cores = {}, .rate = 1000}, host, play, nullptr);
}

TEST(RunScaling, ReportsEachStep) {
  const auto scaling = RunOnFourCores(0);
  ASSERT_TRUE(scaling.ok()) << scaling.status();
  const report::TextRows rows = report::ScalingRows(*scaling);
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[1].back(), "");
  EXPECT_EQ(rows[2],
            std::vector<std::string>(
                {"2", "one", "2", "1,000,000 /s", "2.00x", report::FigureText(1000, "ns"), "50 %",
                 "2,000 /s", report::FigureText(100, "ns"), "rate: client was the limit"}));
  EXPECT_EQ(ExitStatus(*scaling), kExitOk);
}

TEST(RunScaling, ALostMessageFailsItsStepAndTheCommand) {
  const auto scaling = RunOnFourCores(1);
  ASSERT_TRUE(scaling.ok()) << scaling.status();
  EXPECT_TRUE(scaling->servers[0].points[0].rounds.empty());
  EXPECT_EQ(scaling->servers[0].points[1].rounds.size(), 1U);
  EXPECT_EQ(report::ScalingErrors(*scaling).size(), 1U);
  EXPECT_EQ(report::ScalingSvg(*scaling).find("nan"), std::string::npos);
  EXPECT_EQ(ExitStatus(*scaling), kExitFaults);
}

}  // namespace
}  // namespace martlet::compare
