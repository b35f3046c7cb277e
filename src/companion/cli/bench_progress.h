// Shows which run of a comparison or sweep is under way.
#pragma once

#include <cstdio>

#include "companion/compare/compare.h"

namespace martlet::cli {

/// One line that changes on a terminal, and a line for each run elsewhere.
class ProgressLine {
 public:
  /// With `quiet`, it shows only failed and disturbed runs.
  ProgressLine(FILE* out, bool quiet);
  ~ProgressLine() { Clear(); }
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void Show(const compare::Progress& progress);
  void Done() { Clear(); }

 private:
  void Begin(const compare::Progress& progress);
  void End(const compare::Progress& progress);
  void Clear();

  FILE* out_;
  bool terminal_;
  bool quiet_;
  bool shown_ = false;
};

}  // namespace martlet::cli
