// Parts that the JSON documents of runs, comparisons and sweeps share.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "companion/load/result.h"
#include "companion/report/comparison.h"
#include "companion/report/input.h"
#include "companion/report/sweep.h"
#include "json/writer.h"

namespace martlet::report {

/// Writes the members "version", "date", "command_line" and "machine" into the open object.
void WriteProvenance(const Provenance& provenance, json::Writer& json);
/// Writes the members that describe a server into the open object.
void WriteComparedServer(const ComparedServer& server, json::Writer& json);
/// Writes the member "shards", which is null for 0.
void WriteShards(unsigned shards, json::Writer& json);
void WriteStep(const SweepStep& step, json::Writer& json);
/// Writes an object with names and texts.
void WriteRows(const std::vector<std::pair<std::string, std::string>>& rows, json::Writer& json);
void WriteTexts(const std::vector<std::string>& texts, json::Writer& json);
void WriteLatencies(const std::vector<load::Latency>& latencies, json::Writer& json);

}  // namespace martlet::report
