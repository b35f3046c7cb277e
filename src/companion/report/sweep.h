// The results of a rate sweep, and their text, Markdown, JSON and SVG. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "companion/report/comparison.h"
#include "companion/report/text_table.h"

namespace martlet::report {

/// Why a step counts or does not. compare/sweep_verdict.h has the rules.
enum class StepVerdict : uint8_t {
  kPassed,
  kAboveBound,
  kNotAchieved,
  kClientLimit,
  kFailed,  // a run ended with an error, such as a slow consumer
  kFaulty,  // messages did not arrive as sent, or the server ended
};

/// What a run at one rate has measured, or the medians of several runs.
struct StepFigures {
  double sent_rate = 0;      // messages per second that the client handed over
  double achieved_rate = 0;  // ... and that also arrived during the measurement
  double seconds = 0;
  double p50_ns = 0;  // 0: no message that was due during the measurement arrived
  double p99_ns = 0;
  double sender_delay_p99_ns = 0;
  double server_cpu_share = 0;  // 0: unknown
  bool held_back = false;       // load::Result's
};

/// One server at one offered rate.
struct SweepStep {
  double rate = 0;
  StepVerdict verdict = StepVerdict::kFailed;
  StepFigures median;
  std::vector<StepFigures> rounds;  // those that ended without an error
  std::string error;                // for kFailed and kFaulty
};

struct SweptServer {
  ComparedServer server;
  std::vector<SweepStep> steps;  // with ascending rates, the same for all servers
  double highest_rate = 0;       // that passed; 0: none
};

struct Sweep {
  Provenance provenance;
  std::string scenario;                                         // "production mix"
  std::vector<std::pair<std::string, std::string>> parameters;  // load::PlanRows
  double bound_ns = 0;                                          // for p99
  size_t rounds = 0;
  uint64_t seed = 0;
  double seconds = 0;  // it took
  std::vector<SweptServer> servers;
  std::vector<std::string> notes;
  std::vector<std::string> warnings;
};

/// "passed", "client was the limit", ...
std::string_view StepVerdictText(StepVerdict verdict);

TextRows SweepStepRows(const Sweep& sweep);
TextRows SweepHighestRows(const Sweep& sweep);
/// "b at 50,000 /s: messages: 2 lost", for each step with an error.
std::vector<std::string> SweepErrors(const Sweep& sweep);

/// For a terminal, ending in a line feed; ANSI colours only when asked.
std::string SweepText(const Sweep& sweep, bool colour);

/// The two tables and the warnings, without a heading, to be included in a document.
std::string SweepMarkdown(const Sweep& sweep);

/// One JSON document, schema "martlet-sweep/1", ending in a line feed.
std::string SweepJson(const Sweep& sweep);

/// p50 and p99 of all servers against the offered rate, as a file of its own.
std::string SweepSvg(const Sweep& sweep);

}  // namespace martlet::report
