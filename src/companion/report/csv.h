// Results as comma-separated values.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "companion/load/result.h"

namespace martlet::report {

/// One row for each number, under the header "result,name,kind,id,value,unit". So the files of
/// several runs can be concatenated, and no column moves when a figure is added.
///
/// `result` counts from 1, and `name` is the plan's. Kinds:
///   parameter  id and value of the plan
///   figure     id of the figure, its value and unit
///   latency    id "intended.p99", in ns; besides the usual percentiles .min, .mean, .count
///   fault      lost, duplicated, reordered, corrupted: always present, 0 in a good run
///   warning    value is the text
std::string ResultsCsv(std::span<const load::Result> results);

/// Appends `field` with quotes (RFC 4180) if necessary. A text that a spreadsheet would treat as a
/// formula gets an apostrophe before it.
void AppendCsvText(std::string_view field, std::string& out);
/// Appends the number as in JSON, or nothing if it is not finite.
void AppendCsvNumber(double number, std::string& out);

}  // namespace martlet::report
