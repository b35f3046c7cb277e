// Writes the results of a benchmark to the terminal and to files.
#pragma once

#include <string>
#include <vector>

#include <absl/status/status.h>

#include "companion/cli/cli11.h"
#include "companion/compare/compare.h"
#include "companion/load/result.h"
#include "companion/report/input.h"
#include "companion/report/scaling.h"
#include "companion/report/sweep.h"

namespace martlet::cli {

/// The flags for output files. "-" means standard output, which then contains nothing else.
struct OutputFlags {
  std::string json, csv, hdr, html, markdown, svg;
  bool quiet = false;  // no interval lines

  void AddTo(CLI::App& app);
  /// Only for comparisons.
  void AddMarkdownTo(CLI::App& app);
  /// Instead of both, for `sweep` and `scale`.
  void AddForSweepTo(CLI::App& app);
  /// Finds most files that cannot be written, so that no measurement is lost for that.
  absl::Status CheckWritable() const;
  /// Whether standard output is for people, and not one of the files.
  bool for_people() const { return json != "-" && csv != "-" && markdown != "-" && svg != "-"; }
};

/// Whether to use colours: on a terminal, unless NO_COLOR is set.
bool WantsColour(int fd);

/// Returns command line, version, date and machine.
report::Provenance MakeProvenance(const std::vector<std::string>& arguments);

/// Writes every file in `flags`. Errors name the file.
absl::Status WriteOutputs(const OutputFlags& flags, const report::Provenance& provenance,
                          const std::vector<load::Result>& results);
absl::Status WriteOutputs(const OutputFlags& flags, const compare::Outcome& outcome);
absl::Status WriteOutputs(const OutputFlags& flags, const report::Sweep& sweep);
absl::Status WriteOutputs(const OutputFlags& flags, const report::Scaling& scaling);

}  // namespace martlet::cli
