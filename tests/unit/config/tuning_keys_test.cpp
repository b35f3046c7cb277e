#include "config/tuning_keys.h"

#include <gtest/gtest.h>

#include "config/config.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

ReadResult ReadOnEightCpus(const std::string& text) {
  struct EightCpus : FakeEnvironment {
    using FakeEnvironment::FakeEnvironment;
    std::vector<int> UsableCpus() override { return {0, 1, 2, 3, 4, 5, 6, 7}; }
  } environment(text);
  return ReadConfig("main.conf", environment).value();
}

TEST(TuningKeys, FillTheOptions) {
  const ReadResult result = ReadOnEightCpus(R"(
shard_cpus: "5,2-3", control_cpus: 0, numa_memory: any, busy_poll: "50us", steer_connections: off
realtime_priority: 0, huge_pages: reserved, lock_memory: true, tuning_required: yes
)");
  EXPECT_EQ(result.problems.lines(), "");
  EXPECT_EQ(result.config.options.tuning,
            (TuningOptions{.shard_cpus = {5, 2, 3},
                           .control_cpus = {0},
                           .numa_memory = NumaMemory::kAny,
                           .busy_poll = std::chrono::microseconds(50),
                           .steer_connections = SteerConnections::kOff,
                           .huge_pages = HugePages::kReserved,
                           .lock_memory = true,
                           .tuning_required = true}));
}

TEST(TuningKeys, EachMistakeHasItsPlace) {
  const std::pair<std::string, std::string> cases[] = {
      {"shard_cpus: '1,1'", "shard_cpus must be a list of CPUs"},
      {"shard_cpus: ['1', '2']", "shard_cpus must be a list of CPUs"},
      {"Shard_Cpus: '6-9'",
       "shard_cpus names CPUs 8-9 (absent, offline or outside the cpuset): choose from 0-7"},
      {"shard_cpus: '1-2'\nshards: 3", "shard_cpus names 2 CPUs, but shards is 3"},
      {"control_cpus: '0-2'\nshard_cpus: '2-3'", "control_cpus and shard_cpus both name CPU 2"},
      {"numa_memory: far", "numa_memory must be local or any"},
      {"busy_poll: 50", "busy_poll must be 0, or a duration"},
      {"busy_poll: '1001us'", "busy_poll must be 0, or a duration"},
      {"busy_poll: '-1us'", "busy_poll must be 0, or a duration"},
      {"huge_pages: on", "huge_pages must be off, try or reserved"},
      {"realtime_priority: 50", "realtime_priority must be 0 to 49"},
      {"realtime_priority: 1\nprofile: latency", "realtime_priority cannot be used with profile"},
      {"realtime_priority: 1\nbusy_poll: '1ms'", "realtime_priority cannot be used with busy_poll"},
  };
  for (const auto& [text, error] : cases) {
    const std::string lines = ReadOnEightCpus("\n  " + text + "\n").problems.lines();
    EXPECT_TRUE(lines.starts_with("main.conf:2:3: " + error)) << text << ": " << lines;
  }
}

TEST(TuningKeys, OptionsOfAProgramHaveTheSameLimits) {
  EXPECT_EQ(TuningFaults({.tuning = {.shard_cpus = {-1}, .realtime_priority = 99}}, {}).size(), 2U);
  Options options;
  for (int cpu = 0; cpu < 64; ++cpu) options.tuning.shard_cpus.push_back(cpu);
  EXPECT_TRUE(TuningFaults(options, {}).empty());
  options.jetstream.enabled = true;
  EXPECT_EQ(TuningFaults(options, {}).at(0).text,
            "shard_cpus names 64 CPUs, but at most 63 shards can run");
}

}  // namespace
}  // namespace martlet::config
