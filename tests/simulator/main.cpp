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
  --seeds N        how many (default 1; any number with --seconds or --first-failure)
  --seconds N      begin no seed after this time
  --faults KIND    none, planned, one or all; the run is then a large one, except with --small
  --workload NAME  only that one; the run is then large too, except with --small
  --small          one server or three, with one workload, as two seeds in three have anyway
  --operator       operator mode, which every fifth seed has anyway
  --supercluster   one JetStream in several regions, which two seeds in 21 have anyway
  --sync-interval  servers of a cluster have that setting, as in one seed of 11 anyway
  --ignore-syncs   disks lie, which the checks must notice
  --first-failure  begin no seed after one has failed
  --states         count the seeds that reach each rare state, and fail if one has none
  --trace          print the plan, faults, logs and answers
  --traffic        also print all bytes
)";

struct Arguments {
  RunOptions run;
  uint64_t seeds = 0;  // 0: not given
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
  if (name == "--seeds") return number(arguments.seeds) && arguments.seeds > 0;
  if (name == "--seconds") return number(arguments.seconds) && arguments.seconds > 0;
  if (name == "--workload") {
    return std::exchange(arguments.run.workload, value).empty() &&
           (IsAccidents(value) || value == "unsynced" || FindWorkload(value) != nullptr);
  }
  const auto* const faults = std::ranges::find(kFaultNames, value);
  arguments.run.faults = static_cast<Faults>(faults - kFaultNames.begin());
  return name == "--faults" && faults != kFaultNames.end();
}

// Returns the option that is wrong, or null.
const char* ReadArguments(char** words, Arguments& arguments) {
  while (*words != nullptr) {
    const char* const word = *words++;
    const std::string_view name = word;
    if (name == "--trace" || name == "--traffic") {
      arguments.detail =
          std::max(arguments.detail, name == "--trace" ? Detail::kEvents : Detail::kTraffic);
    } else if (name == "--small") {
      arguments.run.is_small = true;
    } else if (name == "--first-failure") {
      arguments.failures_max = 1;
    } else if (name == "--states") {
      arguments.counts_states = true;
    } else if (name == "--operator") {
      arguments.run.uses_jwts = true;
    } else if (name == "--supercluster") {
      arguments.run.is_supercluster = true;
    } else if (name == "--sync-interval") {
      arguments.run.has_sync_interval = true;
    } else if (name == "--ignore-syncs") {
      arguments.run.ignores_syncs = true;
    } else if (*words == nullptr || !ReadOption(name, *words++, arguments)) {
      return word;
    }
  }
  const RunOptions& run = arguments.run;
  if (IsAccidents(run.workload) && (run.faults || run.is_small || run.is_supercluster))
    return "--workload with scripted accidents, which pick their own servers and faults";
  if (run.is_small && run.is_supercluster) return "--small with --supercluster";
  const bool has_other_end = arguments.seconds != UINT64_MAX || arguments.failures_max == 1;
  if (arguments.seeds == 0) arguments.seeds = has_other_end ? UINT64_MAX : 1;
  return nullptr;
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
  if (outcome.is_skipped) {
    std::fputs("is skipped: its servers or faults do not fit that workload\n", stdout);
  } else if (WIFSIGNALED(status) && outcome.failure[0] == '\0') {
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
  if (argv[1] != nullptr && std::string_view(argv[1]) == "--help") {
    std::fputs(kUsage, stdout);
    return 0;
  }
  if (const char* const wrong = ReadArguments(argv + 1, arguments)) {
    std::fprintf(stderr, "wrong use of %s\n%sworkloads:", wrong, kUsage);
    for (const Workload& one : kAccidents) std::fprintf(stderr, " %s", one.name);
    for (const Workload& one : kWorkloads) std::fprintf(stderr, " %s", one.name);
    std::fputs("\n", stderr);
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
  uint64_t skipped = 0;
  StateCounts counts = {};
  int64_t requests = 0;
  int64_t excusable = 0;
  for (; done < arguments.seeds && failed < arguments.failures_max &&
         RealSeconds() - began < arguments.seconds;
       ++done, ++arguments.run.seed) {
    Outcome& outcome = *static_cast<Outcome*>(shared);
    failed += !Passes(arguments, outcome);
    for (size_t at = 0; at < counts.size(); ++at) counts[at] += outcome.reached[at];
    skipped += outcome.is_skipped;
    requests += outcome.requests;
    excusable += outcome.excusable_requests;
  }
  if (arguments.counts_states) {
    std::fprintf(stdout,
                 "%" PRId64 " of %" PRId64
                 " requests came near enough to an outage to be allowed to fail\n",
                 excusable, requests);
  }
  const bool has_all_states = !arguments.counts_states || PrintStates(counts);
  std::fprintf(stdout, "%" PRIu64 " of %" PRIu64 " seeds failed, in %" PRIu64 " s%s\n", failed,
               done - skipped, RealSeconds() - began,
               has_all_states ? "" : "; the run fails, because no seed reached some states");
  return failed == 0 && skipped < done && has_all_states ? 0 : 1;
}

}  // namespace martlet::simulator
