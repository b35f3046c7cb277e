#include "tuning/report.h"

#include <cerrno>

#include <gtest/gtest.h>

namespace martlet::tuning {
namespace {

using Lines = std::vector<std::string>;

Report ReportOf(HugePages huge, const Answers& answers, bool transparent = true) {
  const Machine machine = {.cpus = {0, 1, 2, 3},
                           .nodes = {{0, {0, 1}}, {1, {2, 3}}},
                           .cards = {{.name = "eth0", .node = 1}},
                           .transparent_huge_pages = transparent};
  const TuningOptions wanted = {.shard_cpus = {2, 3},
                                .busy_poll = std::chrono::microseconds(50),
                                .huge_pages = huge,
                                .lock_memory = true};
  return MakeReport(wanted, machine, MakePlan({.tuning = wanted}, machine),
                    {.by = shard::SteerBy::kQueue}, answers);
}

TEST(Report, TellsWhatIsInEffect) {
  const Report report = ReportOf(HugePages::kReserved, {.pool = {.wanted = 16}});
  EXPECT_EQ(report.lines,
            (Lines{"CPUs: shards 0-1 on 2-3, control on 0-1; eth0 on node 1, memory on node 1",
                   "Busy polling: 50us; connections go where their packets arrive",
                   "Memory: locked; buffers, rings and index in 16 reserved huge pages"}));
  EXPECT_EQ(report.warnings, Lines{});
}

TEST(Report, ClaimsNothingThatWasRefused) {
  const Report report = ReportOf(HugePages::kTry,
                                 {.shard_cpus_error = EINVAL,
                                  .control_cpus_error = EPERM,
                                  .numa_error = EPERM,
                                  .busy_poll_error = EINVAL,
                                  .lock = {.error = ENOMEM, .limit_bytes = 8 << 20}},
                                 false);
  EXPECT_EQ(report.lines,
            (Lines{"CPUs: shards 0-1 on any, control on any; eth0 on node 1, memory on any node",
                   "Busy polling: off; connections go where their packets arrive"}));
  std::string warnings;
  for (const std::string& warning : report.warnings) warnings += warning + "\n";
  EXPECT_EQ(warnings,
            "shard_cpus refused (a CPU is offline or outside the cpuset), running without: choose "
            "other CPUs\n"
            "control_cpus refused (operation not permitted), running without: allow "
            "sched_setaffinity in the unit or the container\n"
            "numa_memory refused (operation not permitted), running without: allow set_mempolicy "
            "in the unit or the container\n"
            "busy_poll refused (invalid argument), running without: use Linux 6.9 or later with "
            "CONFIG_NET_RX_BUSY_POLL\n"
            "huge_pages refused (transparent huge pages are off), running without: echo madvise > "
            "/sys/kernel/mm/transparent_hugepage/enabled\n"
            "lock_memory refused (limit 8 MiB), running without: set LimitMEMLOCK=infinity in the "
            "unit\n");
}

TEST(Report, SaysHowManyReservedPagesAreMissing) {
  EXPECT_EQ(ReportOf(HugePages::kReserved, {.pool = {.wanted = 16, .refused = 6}}).warnings,
            Lines{"huge_pages refused (6 of 16 reserved pages are missing), running as with "
                  "\"try\": raise the sysctl vm.nr_hugepages by 6"});
}

}  // namespace
}  // namespace martlet::tuning
