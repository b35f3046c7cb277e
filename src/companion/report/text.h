// The terminal output of a run.
#pragma once

#include <string>

#include "companion/load/plan.h"
#include "companion/load/result.h"

namespace martlet::report {

/// The name and the parameters of the plan, one per line, printed before the run.
std::string PlanText(const load::Plan& plan, bool colour);

/// One line of progress without a newline: time, rate, payload, latencies and server CPU, if known.
std::string IntervalLine(const load::Interval& interval);

/// The results: server, figures, a table of percentiles with one column for each latency, resources
/// of server and client, warnings, and finally the messages that did not arrive as sent. Omits the
/// parameters. `colour` adds ANSI sequences.
std::string ResultText(const load::Result& result, bool colour);

}  // namespace martlet::report
