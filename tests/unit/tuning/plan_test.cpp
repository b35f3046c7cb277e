#include "tuning/plan.h"

#include <gtest/gtest.h>

namespace martlet::tuning {
namespace {

using Cpus = std::vector<int>;
using shard::SpinMode;
using shard::SteerBy;

Machine FourCpus() { return {.cpus = {0, 1, 2, 3}}; }

TEST(Plan, WithoutOptionsShardsTakeAllCpusAndMayLeaveThem) {
  const Plan plan = MakePlan({.shards = 5}, FourCpus());
  EXPECT_EQ(plan.ShardCpus(), (Cpus{0, 1, 2, 3, 0}));
  EXPECT_EQ(plan.seats[1].allowed, FourCpus().cpus);
  EXPECT_FALSE(plan.seats[1].fixed);
  EXPECT_TRUE(plan.control_cpus.empty());
}

TEST(Plan, ControlGetsWhatShardsLeaveOrElseAll) {
  const Plan plan = MakePlan({.tuning = {.shard_cpus = {7, 2}}}, FourCpus());
  EXPECT_EQ(plan.ShardCpus(), (Cpus{7, 2}));
  EXPECT_EQ(plan.control_cpus, (Cpus{0, 1, 3}));
  EXPECT_EQ(plan.cpus, 5U);
  EXPECT_EQ(MakePlan({.tuning = {.shard_cpus = {3, 2, 1, 0}}}, FourCpus()).control_cpus,
            FourCpus().cpus);
}

TEST(Plan, JetStreamStopsSpinningOnlyIfItSharesTheCpusOfShards) {
  Options options = {.jetstream = {.enabled = true}};
  EXPECT_EQ(MakePlan(options, FourCpus()).profile.spin, SpinMode::kNever);
  options.tuning.control_cpus = {0};
  const Plan plan = MakePlan(options, FourCpus());
  EXPECT_EQ(plan.profile.spin, SpinMode::kAdaptive);
  EXPECT_EQ(plan.seats.back().allowed, Cpus{0});
}

TEST(Plan, AMemberOfAClusterGetsAStreamShardForEveryFourCpus) {
  const auto count = [](const Options& options, int cpus, double quota = 0) {
    Machine machine = {.cpu_quota = quota};
    for (int cpu = 0; cpu < cpus; ++cpu) machine.cpus.push_back(cpu);
    return DefaultStreamShards(options, machine);
  };
  Options options = {.jetstream = {.enabled = true}};
  EXPECT_EQ(count(options, 32), 1U) << "a single server";
  options.cluster.port = 6222;
  EXPECT_EQ(count(options, 2), 1U);
  EXPECT_EQ(count(options, 16), 4U);
  EXPECT_EQ(count(options, 128), 8U);
  EXPECT_EQ(count(options, 128, 8.5), 2U);
  options.shards = 14;
  EXPECT_EQ(count(options, 16), 2U) << "only CPUs that are left";
  options.shards = 63;
  EXPECT_EQ(count(options, 128), 1U);
  options.shards = 0;
  options.tuning.control_cpus = {0, 1, 2};
  EXPECT_EQ(count(options, 32), 3U);
}

TEST(Plan, StreamShardsTakeFirstTheCpusThatOthersLeave) {
  const Plan plan =
      MakePlan({.jetstream = {.enabled = true, .shards = 3}, .shards = 2}, FourCpus());
  Cpus cpus;
  for (const shard::Seat& seat : plan.seats) cpus.push_back(seat.cpu);
  EXPECT_EQ(cpus, (Cpus{0, 1, 2, 3, 0}));
  EXPECT_EQ(plan.ShardCpus(), (Cpus{0, 1}));
  EXPECT_EQ(plan.profile.spin, SpinMode::kNever);
  EXPECT_EQ(MakePlan({.jetstream = {.shards = 3}, .shards = 2}, FourCpus()).seats.size(), 2U);
}

TEST(Plan, StreamShardsSpreadOverTheControlCpusAndSpinOnlyWithOneEach) {
  Options options = {.jetstream = {.enabled = true, .shards = 2}};
  options.tuning.shard_cpus = {1, 2};
  const Plan plan = MakePlan(options, FourCpus());
  ASSERT_EQ(plan.seats.size(), 4U);
  EXPECT_EQ((Cpus{plan.seats[2].cpu, plan.seats[3].cpu}), (Cpus{0, 3}));
  EXPECT_EQ(plan.seats[3].allowed, (Cpus{0, 3}));
  EXPECT_FALSE(plan.seats[3].fixed);
  EXPECT_EQ(plan.profile.spin, SpinMode::kAdaptive);
  options.jetstream.shards = 3;
  EXPECT_EQ(MakePlan(options, FourCpus()).profile.spin, SpinMode::kNever);
}

TEST(Plan, StreamShardsCountTowardsTheLimitOfShards) {
  const Plan plan =
      MakePlan({.jetstream = {.enabled = true, .shards = 16}, .shards = 64}, FourCpus());
  EXPECT_EQ(plan.shards, 48U);
  EXPECT_EQ(plan.seats.size(), 64U);
}

TEST(Plan, AShardThatLeavesItsCpuStaysInItsNode) {
  Machine machine = FourCpus();
  machine.nodes = {{0, {0, 2}}, {1, {1, 3}}};
  EXPECT_EQ(MakePlan({}, machine).seats[1].allowed, (Cpus{1, 3}));
  EXPECT_EQ(MakePlan({.tuning = {.numa_memory = NumaMemory::kAny}}, machine).seats[1].allowed,
            machine.cpus);
}

TEST(Plan, RealTimeShardsNeverSpin) {
  EXPECT_EQ(MakePlan({.tuning = {.realtime_priority = 1}}, FourCpus()).profile.spin,
            SpinMode::kNever);
}

TEST(Plan, BusyPollingNeedsWholeCpusAndACard) {
  const Options options = {.tuning = {.busy_poll = std::chrono::microseconds(50)}};
  EXPECT_EQ(MakePlan(options, FourCpus()).busy_poll_usec, 50U);
  for (const Machine& machine :
       {Machine{.cpus = {0, 1}, .cpu_quota = 1.5}, Machine{.cpus = {0}, .loopback_only = true}}) {
    EXPECT_EQ(MakePlan(options, machine).busy_poll_usec, 0U);
    EXPECT_TRUE(MakePlan(options, machine).busy_poll_refusal);
  }
}

TEST(Plan, SteeringDependsOnTheCard) {
  const auto by = [](const Card& card, bool polls) {
    return ChooseSteering({.shard_cpus = {0, 1}}, {.cards = {card}}, 2, polls).by;
  };
  EXPECT_EQ(by({.queues = 2}, false), SteerBy::kCpu);
  EXPECT_EQ(by({.queues = 2}, true), SteerBy::kQueue);
  EXPECT_EQ(by({.queues = 1}, true), SteerBy::kLoad);
  EXPECT_EQ(by({.queues = 1, .rps = true}, true), SteerBy::kCpu);
  EXPECT_EQ(by({.queues = 2, .rfs = true}, false), SteerBy::kLoad);
}

TEST(Plan, SteeringNeedsShardCpusOrPolling) {
  const Machine machine = {.cards = {{.queues = 8}}};
  EXPECT_EQ(ChooseSteering({}, machine, 2, false).by, SteerBy::kLoad);
  EXPECT_EQ(ChooseSteering({}, machine, 2, true).by, SteerBy::kQueue);
}

}  // namespace
}  // namespace martlet::tuning
