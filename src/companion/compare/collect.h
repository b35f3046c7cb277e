// Combines the results of runs into figures for each server. Pure.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "companion/load/result.h"
#include "companion/report/comparison.h"

namespace martlet::compare {

/// The parts of a run's result that a comparison needs.
struct Measured {
  load::Result result;
  double other_cores = 0;  // used by neither client nor server
  int tries = 1;
  bool disturbed = false;  // accepted nevertheless
  bool client_bound = false;
};

/// Collects the results of one scenario.
class Collector {
 public:
  /// `labels` are those of the servers, in order, and `rounds` is the largest number.
  Collector(std::string id, std::vector<std::string> labels, size_t rounds);

  /// Drops the histograms and intervals of each run, because they would need too much memory in a
  /// long suite.
  void Add(size_t server, size_t round, Measured measured);

  /// The scenario has failed, and no more results will follow. `what` is, for example, "2 messages
  /// lost".
  void Fail(size_t server, size_t round, std::string_view what);
  bool failed() const { return !faults_.empty(); }

  /// Whether a judged figure has a wide interval so far. The verdict plays no part: measuring until
  /// a difference appears would find differences that do not exist.
  bool Scatters() const;

  /// Returns figures and warnings from the rounds that all servers completed, and the latencies of
  /// all runs. `plan` provides the name and the parameters. Figures that a run lacks are omitted
  /// with a warning. The figures contain only their rounds, because report::FillFigures() judges
  /// them together.
  report::ComparedScenario Finish(const load::Plan& plan) const;

  /// Adds a note to the verdicts on throughput if the client was the bottleneck in a run with
  /// either server.
  void MarkClientBound(report::ComparedScenario& scenario) const;

 private:
  std::vector<size_t> CompleteRounds() const;
  std::string Where(size_t server, size_t round) const;
  std::optional<report::ComparedFigure> SideBySide(const load::Figure& first,
                                                   const std::vector<size_t>& rounds) const;
  bool EverClientBound(size_t server) const;
  void AddFigures(const std::vector<size_t>& rounds, report::ComparedScenario& out) const;
  void AddWarnings(const std::vector<size_t>& rounds, report::ComparedScenario& out) const;

  std::string id_;
  std::vector<std::string> labels_;
  std::vector<std::vector<std::optional<Measured>>> runs_;  // by server, by round
  std::vector<std::vector<load::Latency>> latencies_;       // by server, for all its runs
  std::vector<std::string> faults_;
};

/// Whether the client was the bottleneck of a run at maximum speed: its busiest thread used more
/// than 90 % of a CPU (or of its part of one), and the server less than 90 % of its CPUs.
/// `server_cpus` 0 means not pinned and counts as one. Returns false if the server could not be
/// observed.
bool ClientBound(const load::Result& result, size_t server_cpus);

/// "2 messages lost, 1 corrupted: subscriber 2: publisher 0 message 4711 lost", or an empty text
/// without faults.
std::string FaultText(const load::Faults& faults);

}  // namespace martlet::compare
