#include "companion/compare/compare.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <thread>
#include <unistd.h>
#include <utility>

#include "base/clock.h"
#include "companion/compare/collect.h"
#include "companion/compare/disturbance.h"
#include "companion/compare/placement.h"
#include "companion/compare/schedule.h"
#include "companion/compare/server_process.h"
#include "companion/compare/shown_command.h"
#include "companion/measure/process.h"
#include "companion/report/number.h"

namespace martlet::compare {
namespace {

unsigned OnlineCpus() {
  const long cpus = ::sysconf(_SC_NPROCESSORS_ONLN);
  return cpus > 0 ? static_cast<unsigned>(cpus) : 1;
}

double SecondsSince(uint64_t begin_ns) {
  return static_cast<double>(base::MonotonicNanoseconds() - begin_ns) / 1e9;
}

absl::Status Check(const Options& options) {
  if (options.servers.empty()) return absl::InvalidArgumentError("no server to measure");
  if (options.scenarios.empty()) return absl::InvalidArgumentError("no scenario to run");
  if (options.rounds == 0) return absl::InvalidArgumentError("at least one round is needed");
  for (size_t i = 0; i < options.servers.size(); ++i) {
    const Server& server = options.servers[i];
    if (!server.command.empty()) {
      const absl::StatusOr<Command> command = ParseCommand(server.command);
      if (!command.ok()) return command.status();
    }
    for (size_t j = 0; j < i; ++j) {
      if (options.servers[j].label != server.label) continue;
      return absl::InvalidArgumentError("two servers are called \"" + server.label + "\"");
    }
  }
  return absl::OkStatus();
}

bool Overlap(const std::vector<int>& some, const std::vector<int>& others) {
  return std::any_of(some.begin(), some.end(), [&others](int cpu) {
    return std::find(others.begin(), others.end(), cpu) != others.end();
  });
}

/// One comparison under way.
class Comparing {
 public:
  Comparing(const Options& options, const Runner& runner, const OnProgress& on_progress);

  absl::StatusOr<Outcome> Run();

 private:
  /// A server for one run: the process where it is ours, and where the load connects.
  struct Reached {
    std::unique_ptr<ServerProcess> process;  // none where it ran already
    client::Target target;
    int pid = 0;  // 0: the runner looks for it
  };

  void MeasureLimit();
  void DescribeHost();
  void WarnIfHostChanged(size_t round);
  absl::Status RunRounds();
  absl::Status RunSlots(const std::vector<Slot>& slots);
  absl::Status RunSlot(const Slot& slot);
  absl::StatusOr<Measured> QuietestOf(const Slot& slot, Progress progress);
  absl::StatusOr<Measured> RunOnce(const Slot& slot, const Progress& progress);
  absl::StatusOr<Reached> Reach(const Slot& slot);
  const std::vector<int>& ServerCpus(const Slot& slot) const;
  const std::vector<int>& LoadCpus(size_t scenario) const;
  load::Plan PlanFor(const Slot& slot, const Reached& reached) const;
  void Keep(const Slot& slot, Measured measured);
  void Describe(size_t server, const load::Result& result);
  void Tell(Progress progress, Progress::Kind kind, const load::Result* result,
            std::string_view text) const;

  const Options& options_;
  const Runner& runner_;
  const OnProgress& on_progress_;
  const unsigned cpus_ = OnlineCpus();
  const std::vector<int> own_cpus_ = ReadCpus().cpus;  // before the load was pinned
  Disturbance disturbance_;
  std::vector<Collector> collectors_;           // by scenario
  std::vector<bool> started_;                   // by server: it could be started once
  std::set<std::pair<size_t, size_t>> failed_;  // scenario and server
  Outcome outcome_;
  std::string host_verdict_;  // the latest
  size_t run_ = 0;
  size_t runs_ = 0;
};

Comparing::Comparing(const Options& options, const Runner& runner, const OnProgress& on_progress)
    : options_(options),
      runner_(runner),
      on_progress_(on_progress),
      disturbance_(
          options.disturbed_above_cores > 0 ? options.disturbed_above_cores : DisturbedAbove(cpus_),
          std::max(1, options.tries_max)),
      started_(options.servers.size(), false) {
  report::Comparison& comparison = outcome_.comparison;
  comparison.provenance = options.provenance;
  comparison.seed = options.seed;
  comparison.warnings = options.warnings;
  std::vector<std::string> labels;
  for (const Server& server : options.servers) {
    labels.push_back(server.label);
    report::ComparedServer& compared = comparison.servers.emplace_back();
    compared.label = server.label;
    compared.command = ShownCommand(server.command);
    if (server.command.empty()) compared.url = server.target.url();
    if (Overlap(server.cpus, options.load_cpus)) {
      comparison.warnings.push_back(server.label + " and the load share a CPU");
    }
  }
  for (const SuiteEntry& scenario : options.scenarios) {
    collectors_.emplace_back(scenario.id, labels, options.rounds + options.extra_rounds);
  }
}

absl::StatusOr<Outcome> Comparing::Run() {
  const uint64_t begin_ns = base::MonotonicNanoseconds();
  // Before the pinning: its other side needs a CPU, too.
  if (options_.measure_limit) MeasureLimit();
  DescribeHost();
  if (absl::Status status = RunRounds(); !status.ok()) return status;
  for (size_t i = 0; i < collectors_.size(); ++i) {
    load::Plan plan = options_.scenarios[i].plan;
    plan.cpus = LoadCpus(i);
    outcome_.comparison.scenarios.push_back(collectors_[i].Finish(plan));
  }
  report::FillFigures(outcome_.comparison);
  for (size_t i = 0; i < collectors_.size(); ++i) {
    collectors_[i].MarkClientBound(outcome_.comparison.scenarios[i]);
  }
  outcome_.comparison.seconds = SecondsSince(begin_ns);
  return std::move(outcome_);
}

absl::Status Comparing::RunRounds() {
  std::vector<Slot> planned;
  std::vector<Slot> extra;
  for (const Slot& slot :
       Schedule(options_.rounds + options_.extra_rounds, options_.scenarios.size(),
                options_.servers.size(), options_.seed)) {
    (slot.round < options_.rounds ? planned : extra).push_back(slot);
  }
  if (absl::Status status = RunSlots(planned); !status.ok()) return status;
  std::erase_if(extra, [this](const Slot& slot) { return !collectors_[slot.scenario].Scatters(); });
  return RunSlots(extra);
}

absl::Status Comparing::RunSlots(const std::vector<Slot>& slots) {
  runs_ += slots.size();
  for (size_t i = 0; i < slots.size(); ++i) {
    const Slot& slot = slots[i];
    ++run_;
    const bool ended = options_.others_continue ? failed_.contains({slot.scenario, slot.server})
                                                : collectors_[slot.scenario].failed();
    if (!ended) {
      if (absl::Status status = RunSlot(slot); !status.ok()) return status;
    }
    if (i + 1 == slots.size() || slots[i + 1].round != slot.round)
      WarnIfHostChanged(slot.round + 1);
  }
  return absl::OkStatus();
}

void Comparing::DescribeHost() {
  std::vector<std::string>& notes = outcome_.comparison.notes;
  if (options_.examine_host) {
    host_verdict_ = options_.examine_host();
    notes.push_back("martlet doctor: " + host_verdict_);
  }
  if (options_.measure_cpus)
    notes.push_back("martlet doctor --latency: " + options_.measure_cpus());
}

void Comparing::WarnIfHostChanged(size_t round) {
  if (!options_.examine_host) return;
  const std::string before = std::exchange(host_verdict_, options_.examine_host());
  if (before == host_verdict_) return;
  outcome_.comparison.warnings.push_back("the host changed during round " + std::to_string(round) +
                                         "; martlet doctor now says: " + host_verdict_);
}

void Comparing::MeasureLimit() {
  load::Plan plan;
  plan.scenario = load::Scenario::kLimit;
  plan.size_bytes = 16;
  plan.warmup = std::chrono::milliseconds(100);
  plan.duration = std::chrono::milliseconds(500);
  plan.cpus = options_.load_cpus;
  plan.seed = options_.seed;
  absl::StatusOr<load::Result> result = runner_(plan, [](const load::Interval&) {});
  std::vector<std::string>& warnings = outcome_.comparison.warnings;
  if (!result.ok()) {
    warnings.push_back("the client's own limit could not be measured: " +
                       std::string(result.status().message()));
    return;
  }
  if (!result->figures.empty()) {
    const load::Figure& figure = result->figures.front();
    outcome_.comparison.notes.push_back("the client's own limit, one thread and no server: " +
                                        report::FigureText(figure.value, figure.unit) + " (" +
                                        figure.label + ", 16 B)");
  }
  outcome_.limit = *std::move(result);
  Tell(Progress(), Progress::Kind::kLimit, &*outcome_.limit, {});
}

absl::Status Comparing::RunSlot(const Slot& slot) {
  Progress progress;
  progress.slot = slot;
  progress.run = run_;
  progress.runs = runs_;
  progress.round = slot.round + 1;
  progress.scenario = options_.scenarios[slot.scenario].id;
  progress.server = options_.servers[slot.server].label;
  absl::StatusOr<Measured> measured = QuietestOf(slot, progress);
  if (!measured.ok()) {
    const std::string text(measured.status().message());
    // A command that never worked is a mistake in the command; one that did has a story to tell.
    if (!started_[slot.server]) return measured.status();
    if (options_.ends_all && options_.ends_all(measured.status())) return measured.status();
    failed_.emplace(slot.scenario, slot.server);
    progress.code = measured.status().code();
    collectors_[slot.scenario].Fail(slot.server, slot.round, text);
    Tell(progress, Progress::Kind::kScenarioFailed, nullptr, text);
    return absl::OkStatus();
  }
  progress.tries = measured->tries;
  progress.disturbed = measured->disturbed;
  Tell(progress, Progress::Kind::kRunEnds, &measured->result, {});
  Keep(slot, *std::move(measured));
  return absl::OkStatus();
}

absl::StatusOr<Measured> Comparing::QuietestOf(const Slot& slot, Progress progress) {
  std::optional<Measured> best;
  for (int tries = 1;; ++tries) {
    progress.tries = tries;
    Tell(progress, Progress::Kind::kRunBegins, nullptr, {});
    absl::StatusOr<Measured> measured = RunOnce(slot, progress);
    if (!measured.ok()) return measured;
    const double others = measured->other_cores;
    if (!best || others < best->other_cores) best = *measured;
    best->tries = tries;
    if (!disturbance_.Repeat(slot.scenario, slot.server, tries, others, best->other_cores)) break;
    char text[64];
    std::snprintf(text, sizeof text, "others used %.2f cores", others);
    Tell(progress, Progress::Kind::kRunDisturbed, &measured->result, text);
  }
  best->disturbed = disturbance_.Disturbed(best->other_cores);
  return *std::move(best);
}

absl::StatusOr<Measured> Comparing::RunOnce(const Slot& slot, const Progress& progress) {
  const ScopedAffinity affinity(LoadCpus(slot.scenario));
  absl::StatusOr<Reached> reached = Reach(slot);
  if (!reached.ok()) return reached.status();
  started_[slot.server] = true;
  std::this_thread::sleep_for(options_.settle);
  const auto on_interval = [&](const load::Interval& interval) {
    Progress now = progress;
    now.interval = &interval;
    Tell(now, Progress::Kind::kInterval, nullptr, {});
  };
  absl::StatusOr<load::Result> result = runner_(PlanFor(slot, *reached), on_interval);
  if (reached->process != nullptr && !reached->process->Running()) {
    return absl::AbortedError("the server ended during the run: " + reached->process->Ending() +
                              "; the end of its output:\n" + reached->process->OutputTail());
  }
  if (!result.ok()) return result.status();
  if (result->faults.any()) return absl::DataLossError(FaultText(result->faults));
  Measured measured;
  measured.other_cores = result->other_cpu_share * static_cast<double>(cpus_);
  measured.client_bound = ClientBound(*result, ServerCpus(slot).size());
  measured.result = *std::move(result);
  return measured;
}

const std::vector<int>& Comparing::ServerCpus(const Slot& slot) const {
  const std::vector<int>& own = options_.scenarios[slot.scenario].server_cpus;
  return own.empty() ? options_.servers[slot.server].cpus : own;
}

const std::vector<int>& Comparing::LoadCpus(size_t scenario) const {
  const std::vector<int>& own = options_.scenarios[scenario].load_cpus;
  return own.empty() ? options_.load_cpus : own;
}

absl::StatusOr<Comparing::Reached> Comparing::Reach(const Slot& slot) {
  const Server& wanted = options_.servers[slot.server];
  Reached reached;
  reached.target = wanted.target;
  if (wanted.command.empty()) {
    started_[slot.server] = true;
    return reached;
  }
  StartOptions start;
  start.command = wanted.command;
  start.append_port = wanted.append_port;
  start.expect_info = !wanted.target.tls.handshake_first;
  start.cpus = ServerCpus(slot);
  // It would inherit the load's CPUs otherwise.
  if (start.cpus.empty() && !LoadCpus(slot.scenario).empty()) start.cpus = own_cpus_;
  absl::StatusOr<std::unique_ptr<ServerProcess>> process = ServerProcess::Start(start);
  if (!process.ok()) return process.status();
  reached.target.host = "127.0.0.1";
  reached.target.port = (*process)->port();
  // The listener, where the command was a wrapper that started it.
  reached.pid = measure::FindListener(reached.target.port).value_or((*process)->pid());
  reached.process = *std::move(process);
  return reached;
}

load::Plan Comparing::PlanFor(const Slot& slot, const Reached& reached) const {
  load::Plan plan = options_.scenarios[slot.scenario].plan;
  plan.server = reached.target;
  plan.publish_server = reached.target;
  plan.server_pid = reached.pid;
  plan.cpus = LoadCpus(slot.scenario);
  plan.seed = RunSeed(options_.seed, slot.round, slot.scenario);
  return plan;
}

void Comparing::Keep(const Slot& slot, Measured measured) {
  Describe(slot.server, measured.result);
  outcome_.runs_disturbed += measured.disturbed ? 1 : 0;
  collectors_[slot.scenario].Add(slot.server, slot.round, std::move(measured));
}

void Comparing::Describe(size_t server, const load::Result& result) {
  report::ComparedServer& compared = outcome_.comparison.servers[server];
  if (compared.shards == 0) compared.shards = result.server_use.shards;
  if (!compared.version.empty()) return;
  compared.name = result.server.name;
  compared.version = result.server.version;
  compared.language = result.server.language;
}

void Comparing::Tell(Progress progress, Progress::Kind kind, const load::Result* result,
                     std::string_view text) const {
  if (!on_progress_) return;
  progress.kind = kind;
  progress.result = result;
  progress.text = text;
  on_progress_(progress);
}

bool AnyWorse(const report::Comparison& comparison) {
  for (const report::ComparedScenario& scenario : comparison.scenarios) {
    for (const report::ComparedFigure& figure : scenario.figures) {
      if (!figure.judged) continue;
      if (std::find(figure.verdicts.begin(), figure.verdicts.end(), measure::Verdict::kBWorse) !=
          figure.verdicts.end()) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

absl::StatusOr<Server> ParseServer(std::string_view label, std::string_view command_or_url) {
  Server server;
  server.label = label;
  const bool one_word = command_or_url.find_first_of(" \t\n'\"") == std::string_view::npos;
  if (one_word && command_or_url.find("://") != std::string_view::npos) {
    absl::StatusOr<client::Target> target = client::ParseTarget(command_or_url);
    if (!target.ok()) return target.status();
    server.target = *std::move(target);
    return server;
  }
  const absl::StatusOr<Command> command = ParseCommand(command_or_url);
  if (!command.ok()) return command.status();
  server.command = command_or_url;
  return server;
}

absl::StatusOr<Outcome> RunComparison(const Options& options, const Runner& runner,
                                      const OnProgress& on_progress) {
  absl::Status status = Check(options);
  if (!status.ok()) return status;
  return Comparing(options, runner, on_progress).Run();
}

int ExitStatus(const Outcome& outcome, const ExitRules& rules) {
  if (outcome.comparison.any_fault()) return kExitFaults;
  if (rules.when_worse && AnyWorse(outcome.comparison)) return kExitWorse;
  if (rules.when_disturbed && outcome.runs_disturbed > 0) return kExitDisturbed;
  return kExitOk;
}

}  // namespace martlet::compare
