// The report as one HTML page.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "companion/load/result.h"
#include "companion/report/comparison.h"
#include "companion/report/input.h"
#include "companion/report/scaling.h"
#include "companion/report/sweep.h"

namespace martlet::report {

struct ReportInput {
  std::string title;  // "martlet bench: fan-out 1:100"; generated if empty
  Provenance provenance;
  std::vector<load::Result> results;     // each gets its own section; may be empty
  std::optional<Comparison> comparison;  // precedes the results
  std::optional<Sweep> sweep = {};       // the same
  std::optional<Scaling> scaling = {};   // the same
};

/// Returns a self-contained HTML page: styles and drawings are inline, and there are no scripts and
/// no network requests. It follows the reader's light or dark theme, and fits narrow windows and
/// paper. Pure: the same input gives the same bytes. All texts of the input are escaped.
std::string HtmlReport(const ReportInput& input);

}  // namespace martlet::report
