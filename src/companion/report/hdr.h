// Latencies in the text format of HdrHistogram.
#pragma once

#include <string>

#include "companion/load/result.h"

namespace martlet::report {

/// Returns the .hgrm text of `latency` in microseconds, with five lines per halving. HdrHistogram's
/// plotting tools accept nothing before its header, so the name of the latency belongs in the file
/// name.
std::string HdrText(const load::Latency& latency);

/// Returns a file name for each latency of a run: "FILE-intended.hgrm" for "FILE.hgrm" or "FILE".
/// Characters of the id other than letters, digits, '-' and '_' become '_'.
std::string HdrFileName(const std::string& file, const load::Latency& latency);

}  // namespace martlet::report
