// JSON of servers on several numbers of cores.
#include "base/cpu_list.h"
#include "companion/report/json_parts.h"
#include "companion/report/scaling.h"
#include "json/writer.h"

namespace martlet::report {
namespace {

void WriteSpeedFigures(const SpeedFigures& figures, json::Writer& json) {
  json.BeginObject();
  json.Member("rate", figures.rate);
  json.Member("server_cpu_ns_per_message", figures.cpu_ns);
  json.Member("server_cpu_share", figures.server_cpu_share);
  json.Member("client_cpu_share", figures.client_cpu_share);
  json.EndObject();
}

void WriteScalingPoint(const ScalingStep& step, const ScalingPoint& point, json::Writer& json) {
  json.BeginObject();
  json.Member("cores", step.cores);
  WriteShards(point.shards, json);
  json.Member("server_cpus", base::FormatCpuList(step.server_cpus));
  json.Member("load_cpus", base::FormatCpuList(step.load_cpus));
  json.Member("load_threads", step.load_threads);
  json.Member("shares_cores", step.shares_cores);
  json.Key("full_speed");
  json.BeginObject();
  json.Member("client_bound", point.client_bound);
  json.Member("disturbed", point.disturbed);
  json.Member("error", point.error);
  json.Key("median");
  point.rounds.empty() ? json.Null() : WriteSpeedFigures(point.median, json);
  json.Key("rounds");
  json.BeginArray();
  for (const SpeedFigures& round : point.rounds) WriteSpeedFigures(round, json);
  json.EndArray();
  json.EndObject();
  json.Key("paced");
  WriteStep(point.paced, json);
  json.EndObject();
}

}  // namespace

std::string ScalingJson(const Scaling& scaling) {
  std::string out;
  json::Writer json(out);
  json.BeginObject();
  json.Member("schema", "martlet-scale/1");
  WriteProvenance(scaling.provenance, json);
  json.Member("scenario", scaling.scenario);
  json.Key("parameters");
  WriteRows(scaling.parameters, json);
  json.Member("rounds", scaling.rounds);
  json.Member("seed", scaling.seed);
  json.Member("seconds", scaling.seconds);
  json.Key("servers");
  json.BeginArray();
  for (const ScaledServer& scaled : scaling.servers) {
    json.BeginObject();
    WriteComparedServer(scaled.server, json);
    json.Key("steps");
    json.BeginArray();
    for (size_t i = 0; i < scaling.steps.size(); ++i) {
      WriteScalingPoint(scaling.steps[i], scaled.points[i], json);
    }
    json.EndArray();
    json.EndObject();
  }
  json.EndArray();
  json.Key("notes");
  WriteTexts(scaling.notes, json);
  json.Key("warnings");
  WriteTexts(scaling.warnings, json);
  json.EndObject();
  return out + '\n';
}

}  // namespace martlet::report
