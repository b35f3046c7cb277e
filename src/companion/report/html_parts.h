// The sections of the page, which html.cpp combines.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "companion/load/result.h"
#include "companion/report/charts.h"
#include "companion/report/comparison.h"
#include "companion/report/scaling.h"
#include "companion/report/sweep.h"

namespace martlet::report {

/// The style sheet.
std::string StyleSheet();
/// Its part for line charts, with the colours.
std::string ChartStyleSheet();

/// The first section: a table with one line for each run.
std::string SummaryHtml(std::span<const load::Result> results);

/// One run under `heading`. `id` is unique on the page and is the prefix of all ids in the section.
std::string RunHtml(const load::Result& result, std::string_view heading, const std::string& id);

/// A comparison: servers, verdicts, and the figures and rounds of every scenario.
std::string ComparisonHtml(const Comparison& comparison);

/// A sweep: the highest rates, the chart and the steps.
std::string SweepHtml(const Sweep& sweep);

/// Servers on several numbers of cores: the charts, the table and the placement.
std::string ScalingHtml(const Scaling& scaling);

/// A table with the percentiles of each latency, one column for each, with `heads` as headings.
/// Empty if there are no latencies.
std::string LadderHtml(const std::vector<LatencyLine>& lines,
                       const std::vector<std::string>& heads);

/// Returns name, version and language of a server in one line, or its address if it has no name.
std::string ServerName(const load::ServerSettings& server);

}  // namespace martlet::report
