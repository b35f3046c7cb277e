// Measures servers alternately and reports the differences.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/client/target.h"
#include "companion/compare/schedule.h"
#include "companion/compare/suite.h"
#include "companion/load/result.h"
#include "companion/load/run.h"
#include "companion/report/comparison.h"

namespace martlet::compare {

/// One server in a comparison.
struct Server {
  std::string label;  // "a", "b", or a name; short
  /// Starts the server, a new one for every run (in the form of ParseCommand(), with {port} for the
  /// port). Empty: it is already running at `target`.
  std::string command;
  client::Target target;    // for a command, only credentials and TLS matter
  std::vector<int> cpus;    // only for a command; empty: all that this process may use
  bool append_port = true;  // for a command without {port}: -a 127.0.0.1 -p PORT
};

/// Treats "nats://...", "tls://..." (one word with "://") as a running server, and all other texts
/// as commands. The caller adds credentials and CPUs.
absl::StatusOr<Server> ParseServer(std::string_view label, std::string_view command_or_url);

/// load::Run(), or a replacement for tests.
using Runner =
    std::function<absl::StatusOr<load::Result>(const load::Plan&, const load::OnInterval&)>;

struct Options {
  std::vector<Server> servers;            // at least one; the first is the reference for the others
  std::vector<SuiteEntry> scenarios;      // servers, CPUs and seeds are set here
  size_t rounds = 6;                      // the fewest that give a rank interval
  size_t extra_rounds = 0;                // for scenarios whose figures scatter after `rounds`
  uint64_t seed = 1;                      // of the order of runs and the contents
  std::vector<int> load_cpus;             // for the load; empty: any
  int tries_max = 4;                      // for a run that others disturb
  double disturbed_above_cores = 0;       // 0: DisturbedAbove() for this machine
  bool measure_limit = true;              // of the client itself, once, for half a second
  std::chrono::milliseconds settle{200};  // between a server's first INFO and the load
  report::Provenance provenance;          // copied into the comparison
  std::vector<std::string> warnings;      // the same, for example those of Placement
  bool others_continue = false;           // a failed run ends its scenario only for its own server
  // Whether the error of a run ends the comparison, as its error. May be unset.
  std::function<bool(const absl::Status&)> ends_all;
  // Each returns a line for the report, and may be unset.
  std::function<std::string()> examine_host;  // called before the first round and after each
  std::function<std::string()> measure_cpus;  // called once
};

/// An event. All its texts and pointers are borrowed until the callback returns.
struct Progress {
  enum class Kind : uint8_t {
    kLimit,           // `result` is the client's own limit
    kRunBegins,       // the first try or a repetition
    kInterval,        // `interval` of the run has ended
    kRunEnds,         // `result` of a valid run
    kRunDisturbed,    // `result`; the run is repeated, `text` has the reason
    kScenarioFailed,  // `text` and `code`; the remaining runs are skipped
  };
  Kind kind = Kind::kRunBegins;
  size_t run = 0;  // out of `runs`, from 1; repetitions have the same number
  size_t runs = 0;
  size_t round = 0;  // from 1
  int tries = 1;
  bool disturbed = false;  // kRunEnds: in all tries
  Slot slot;
  std::string_view scenario;  // SuiteEntry::id
  std::string_view server;    // label
  const load::Interval* interval = nullptr;
  const load::Result* result = nullptr;
  std::string_view text;
  absl::StatusCode code = absl::StatusCode::kOk;  // kDataLoss: faults; kAborted: the server ended
};
using OnProgress = std::function<void(const Progress&)>;

struct Outcome {
  report::Comparison comparison;
  std::optional<load::Result> limit;  // the speed of this client without a server
  size_t runs_disturbed = 0;          // accepted although every try was disturbed
};

/// Performs all runs. Blocks.
///
/// Lost, duplicated, reordered or corrupted messages, a run with an error, and a server that ends
/// by itself end their scenario. Its `faults` describe what happened, its figures include the
/// complete rounds, and the other scenarios continue.
///
/// Thread:     the calling one starts the servers and gets the callbacks. It and the runner's
///             threads run on `load_cpus` meanwhile.
/// Errors:     impossible options, and a server that cannot be started for its first run.
absl::StatusOr<Outcome> RunComparison(const Options& options, const Runner& runner,
                                      const OnProgress& on_progress);

/// Reasons besides faults for which the command fails.
struct ExitRules {
  bool when_worse = false;      // a judged figure of another server is worse than that of the first
  bool when_disturbed = false;  // runs were accepted although they were disturbed
};
inline constexpr int kExitOk = 0;
inline constexpr int kExitFaults = 1;  // faults in any scenario; takes precedence over the others
inline constexpr int kExitWorse = 3;
inline constexpr int kExitDisturbed = 4;

int ExitStatus(const Outcome& outcome, const ExitRules& rules);

}  // namespace martlet::compare
