// The results of servers on several numbers of cores, and their text, Markdown, JSON and SVG.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "companion/report/comparison.h"
#include "companion/report/sweep.h"
#include "companion/report/text_table.h"

namespace martlet::report {

/// One number of cores, and where server and load ran.
struct ScalingStep {
  unsigned cores = 0;
  std::vector<int> server_cpus;
  std::vector<int> load_cpus;
  int load_threads = 0;
  bool shares_cores = false;  // the load had no core of its own
};

/// What a run at full speed has measured, or the medians of several runs.
struct SpeedFigures {
  double rate = 0;              // published messages per second
  double cpu_ns = 0;            // of the server, for each of them; 0: unknown
  double server_cpu_share = 0;  // CPU seconds per second; 0: unknown
  double client_cpu_share = 0;  // of its busiest thread
};

/// One server at one step.
struct ScalingPoint {
  unsigned shards = 0;  // 0: it is no Martlet, or could not be observed
  SpeedFigures median;
  std::vector<SpeedFigures> rounds;  // those that ended without an error
  bool client_bound = false;         // in any round
  bool disturbed = false;            // by other programs, in any run
  std::string error;                 // of a run at full speed
  SweepStep paced;                   // the runs at a fixed rate; kAboveBound does not occur
};

struct ScaledServer {
  ComparedServer server;
  std::vector<ScalingPoint> points;  // by step
};

struct Scaling {
  Provenance provenance;
  std::string scenario;                                         // "production mix"
  std::vector<std::pair<std::string, std::string>> parameters;  // load::PlanRows, for one core
  size_t rounds = 0;
  uint64_t seed = 0;
  double seconds = 0;              // it took
  std::vector<ScalingStep> steps;  // ascending; never empty
  std::vector<ScaledServer> servers;
  std::vector<std::string> notes;
  std::vector<std::string> warnings;
};

/// "1 core", "4 cores"
std::string CoresText(unsigned cores);

/// A row for each step and server.
TextRows ScalingRows(const Scaling& scaling);
/// "b on 4 cores: messages: 2 lost", for each error.
std::vector<std::string> ScalingErrors(const Scaling& scaling);

/// For a terminal, ending in a line feed; ANSI colours only when asked.
std::string ScalingText(const Scaling& scaling, bool colour);

/// The table and the warnings, without a heading, to be included in a document.
std::string ScalingMarkdown(const Scaling& scaling);

/// One JSON document, schema "martlet-scale/1", ending in a line feed.
std::string ScalingJson(const Scaling& scaling);

/// Rate, CPU per message and p99 of all servers against the cores, as a file of its own.
std::string ScalingSvg(const Scaling& scaling);

}  // namespace martlet::report
