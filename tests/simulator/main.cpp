// Runs whole servers on a simulated system, each seed in a process of its own.
// See docs/internals/simulator.md.
#include <algorithm>
#include <array>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "inside/rare_states.h"
#include "os/trace.h"
#include "run.h"
#include "workloads/workloads.h"

namespace martlet::simulator {

// Only the build of test_coverage.py has it.
[[gnu::weak]] void WriteCoverage() asm("__gcov_dump");  // NOLINT(misc-use-internal-linkage)

namespace {

constexpr const char* kUsage = R"(usage: simulator [OPTION...]
  --seed N         the first seed (default 1)
  --seeds N        how many (default 1)
  --seconds N      begin no seed after this time
  --faults KIND    none, planned, one or all, whatever the seed picks
  --workload NAME  only that one of docs/internals/simulator.md
  --operator       operator mode, which every fifth seed has anyway
  --supercluster   one JetStream in several regions, which one seed in 21 has anyway
  --ignore-syncs   disks lie, which the checks must notice
  --known-faults   also do what is known to lose or double messages
  --first-failure  begin no seed after one has failed
  --states         count the seeds that reach each rare state, and fail if one has none
  --trace          print the plan, faults, logs and answers
  --traffic        also print all bytes
)";

struct Arguments {
  RunOptions run;
  uint64_t seeds = 1;
  uint64_t seconds = UINT64_MAX;
  uint64_t failures_max = UINT64_MAX;
  bool counts_states = false;
  Detail detail = Detail::kNone;
};

bool ReadOption(std::string_view name, std::string_view value, Arguments& arguments) {
  const auto number = [&](uint64_t& into) {
    return std::from_chars(value.begin(), value.end(), into) ==
           std::from_chars_result{value.end(), {}};
  };
  if (name == "--seed") return number(arguments.run.seed);
  if (name == "--seeds") return number(arguments.seeds);
  if (name == "--seconds") return number(arguments.seconds);
  if (name == "--workload") {
    arguments.run.workload = value;
    return value == "stores" ||
           std::ranges::any_of(kWorkloads, [&](const Workload& one) { return one.name == value; });
  }
  constexpr std::array<std::string_view, 4> kFaults = {"none", "planned", "one", "all"};
  const auto* const faults = std::ranges::find(kFaults, value);
  arguments.run.faults = static_cast<Faults>(faults - kFaults.begin());
  return name == "--faults" && faults != kFaults.end();
}

bool ReadArguments(char** words, Arguments& arguments) {
  while (*words != nullptr) {
    const std::string_view name = *words++;
    if (name == "--trace" || name == "--traffic") {
      arguments.detail = name == "--trace" ? Detail::kEvents : Detail::kTraffic;
    } else if (name == "--first-failure") {
      arguments.failures_max = 1;
    } else if (name == "--known-faults") {
      arguments.run.tries_known_faults = true;
    } else if (name == "--states") {
      arguments.counts_states = true;
    } else if (name == "--operator") {
      arguments.run.uses_jwts = true;
    } else if (name == "--supercluster") {
      arguments.run.is_supercluster = true;
    } else if (name == "--ignore-syncs") {
      arguments.run.ignores_syncs = true;
    } else if (*words == nullptr || !ReadOption(name, *words++, arguments)) {
      return false;
    }
  }
  return true;
}

// This file calls only functions that libc/ leaves real.
uint64_t RealSeconds() {
  timeval time = {};
  ::gettimeofday(&time, nullptr);
  return static_cast<uint64_t>(time.tv_sec);
}

bool Passes(const Arguments& arguments, Outcome& outcome) {
  outcome = {};
  const pid_t child = ::fork();
  CHECK(child >= 0);
  if (child == 0) {
    constexpr rlimit kCpuSeconds = {120, 121};  // for a loop that never waits
    ::prlimit(0, RLIMIT_CPU, &kCpuSeconds, nullptr);
    BeginTrace(arguments.detail, outcome);
    RunSeed(arguments.run);
    if (WriteCoverage != nullptr) WriteCoverage();
    ::_exit(0);
  }
  int status = 0;
  CHECK(::wait(&status) == child);
  std::fprintf(stdout, "seed %" PRIu64 " hash %016" PRIx64 " ", arguments.run.seed, outcome.hash);
  if (WIFSIGNALED(status)) {
    std::fprintf(stdout, "FAILS a crash: signal %d\n", WTERMSIG(status));
  } else {
    std::fprintf(stdout, "%s%s\n", status == 0 ? "passes" : "FAILS ", outcome.failure.data());
  }
  return status == 0;
}

using StateCounts = std::array<uint64_t, kRareStates.size()>;

// Returns whether all were reached.
bool PrintStates(const StateCounts& counts) {
  for (size_t at = 0; at < counts.size(); ++at)
    std::fprintf(stdout, "%6" PRIu64 " seeds: %s\n", counts[at],
                 std::string(kRareStates[at]).c_str());
  return std::ranges::count(counts, 0) == 0;
}

}  // namespace

// The linker gives it the place of the server's main().
int Main(int argc, char** argv) asm("__wrap_main");  // NOLINT(misc-use-internal-linkage)

int Main(int /*argc*/, char** argv) {
  Arguments arguments;
  if (!ReadArguments(argv + 1, arguments)) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  // An upgrade copies the environment, which would move later allocations.
  *environ = nullptr;
  ::setlinebuf(stdout);
  void* const shared =
      ::mmap(nullptr, sizeof(Outcome), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(shared != MAP_FAILED);
  const uint64_t began = RealSeconds();
  uint64_t done = 0;
  uint64_t failed = 0;
  StateCounts counts = {};
  for (; done < arguments.seeds && failed < arguments.failures_max &&
         RealSeconds() - began < arguments.seconds;
       ++done, ++arguments.run.seed) {
    Outcome& outcome = *static_cast<Outcome*>(shared);
    failed += !Passes(arguments, outcome);
    for (size_t at = 0; at < counts.size(); ++at) counts[at] += outcome.reached[at];
  }
  const bool has_all_states = !arguments.counts_states || PrintStates(counts);
  std::fprintf(stdout, "%" PRIu64 " of %" PRIu64 " seeds failed, in %" PRIu64 " s\n", failed, done,
               RealSeconds() - began);
  return failed == 0 && has_all_states ? 0 : 1;
}

}  // namespace martlet::simulator
