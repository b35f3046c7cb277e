// JSON of a sweep.
#include "companion/report/json_parts.h"
#include "companion/report/sweep.h"
#include "json/writer.h"

namespace martlet::report {
namespace {

void WriteStepFigures(const StepFigures& figures, json::Writer& json) {
  json.BeginObject();
  json.Member("sent_rate", figures.sent_rate);
  json.Member("achieved_rate", figures.achieved_rate);
  json.Member("seconds", figures.seconds);
  json.Member("p50_ns", figures.p50_ns);
  json.Member("p99_ns", figures.p99_ns);
  json.Member("sender_delay_p99_ns", figures.sender_delay_p99_ns);
  json.Member("server_cpu_share", figures.server_cpu_share);
  json.Member("held_back", figures.held_back);
  json.EndObject();
}

void WriteSweptServer(const SweptServer& swept, json::Writer& json) {
  json.BeginObject();
  WriteComparedServer(swept.server, json);
  if (swept.highest_rate > 0) {
    json.Member("highest_rate", swept.highest_rate);
  } else {
    json.Key("highest_rate");
    json.Null();
  }
  json.Key("steps");
  json.BeginArray();
  for (const SweepStep& step : swept.steps) WriteStep(step, json);
  json.EndArray();
  json.EndObject();
}

}  // namespace

void WriteStep(const SweepStep& step, json::Writer& json) {
  json.BeginObject();
  json.Member("rate", step.rate);
  json.Member("passed", step.verdict == StepVerdict::kPassed);
  json.Member("verdict", StepVerdictText(step.verdict));
  json.Member("error", step.error);
  json.Key("median");
  step.rounds.empty() ? json.Null() : WriteStepFigures(step.median, json);
  json.Key("rounds");
  json.BeginArray();
  for (const StepFigures& round : step.rounds) WriteStepFigures(round, json);
  json.EndArray();
  json.EndObject();
}

std::string SweepJson(const Sweep& sweep) {
  std::string out;
  json::Writer json(out);
  json.BeginObject();
  json.Member("schema", "martlet-sweep/1");
  WriteProvenance(sweep.provenance, json);
  json.Member("scenario", sweep.scenario);
  json.Key("parameters");
  WriteRows(sweep.parameters, json);
  json.Member("p99_bound_ns", sweep.bound_ns);
  json.Member("rounds", sweep.rounds);
  json.Member("seed", sweep.seed);
  json.Member("seconds", sweep.seconds);
  json.Key("servers");
  json.BeginArray();
  for (const SweptServer& swept : sweep.servers) WriteSweptServer(swept, json);
  json.EndArray();
  json.Key("notes");
  WriteTexts(sweep.notes, json);
  json.Key("warnings");
  WriteTexts(sweep.warnings, json);
  json.EndObject();
  return out + '\n';
}

}  // namespace martlet::report
