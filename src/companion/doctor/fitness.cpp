#include "companion/doctor/fitness.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "base/cpu_list.h"
#include "host/topology.h"
#include "json/writer.h"

namespace martlet::doctor {
namespace {

const char* FitnessName(Fitness fitness) {
  constexpr const char* kNames[] = {"fit", "usable", "unfit"};
  return kNames[static_cast<size_t>(fitness)];
}

host::Cpus CpusThatAre(Fitness fitness, const Latencies& latencies) {
  host::Cpus cpus;
  for (const CpuLatency& latency : latencies) {
    if (Judge(latency) == fitness) cpus.push_back(latency.cpu);
  }
  return cpus;
}

std::string DelayText(const std::optional<Delay>& delay) {
  return delay ? absl::StrFormat("%.1f/%.1f", delay->p50_us, delay->p99_us) : "-";
}

void WriteDelay(json::Writer& json, const std::string& name, const std::optional<Delay>& delay) {
  if (!delay) return;
  json.Member(name + "_p50_us", delay->p50_us);
  json.Member(name + "_p99_us", delay->p99_us);
}

}  // namespace

Fitness Judge(const CpuLatency& latency) {
  const double ring_us = std::max(latency.ring_asleep.value_or(Delay()).p99_us,
                                  latency.ring_awake.value_or(Delay()).p99_us);
  const auto below = [&](double percent, double gap_us, double wake_up_us, double trip_us) {
    return latency.stolen_percent < percent && latency.longest_gap_us < gap_us &&
           latency.wake_up.p99_us < wake_up_us && ring_us < trip_us;
  };
  if (below(0.01, 50, 10, 20)) return Fitness::kFit;
  return below(0.5, 1000, 100, 150) ? Fitness::kUsable : Fitness::kUnfit;
}

host::Cpus RecommendCpus(const Latencies& latencies, const host::Setup& setup, host::Tree& tree) {
  const auto listed = [&tree](const std::string& path) {
    return base::ParseCpuList(tree.Read(path).value_or("")).value_or(host::Cpus());
  };
  host::Cpus candidates = CpusThatAre(Fitness::kFit, latencies);
  if (candidates.empty()) candidates = CpusThatAre(Fitness::kUsable, latencies);
  if (!setup.cards.empty()) {
    const host::Cpus near = host::Shared(
        candidates, listed("/sys/class/net/" + setup.cards[0] + "/device/local_cpulist"));
    if (!near.empty()) candidates = near;
  }
  host::Cpus chosen;
  host::Cpus left = listed("/sys/devices/system/cpu/online");
  for (const int cpu : candidates) {
    const host::Cpus core = listed(host::CpuFile(cpu, "topology/thread_siblings_list"));
    if (host::Shared(core, chosen).empty()) chosen.push_back(cpu);
    left = host::Without(left, core);
  }
  if (left.empty() && chosen.size() > 1) chosen.erase(chosen.begin());
  return chosen;
}

std::string FitnessText(const Latencies& latencies) {
  host::Texts parts;
  for (const Fitness fitness : {Fitness::kFit, Fitness::kUsable, Fitness::kUnfit}) {
    const host::Cpus cpus = CpusThatAre(fitness, latencies);
    if (!cpus.empty())
      parts.push_back(absl::StrCat(FitnessName(fitness), ": ", base::FormatCpuList(cpus)));
  }
  return absl::StrJoin(parts, "; ");
}

std::string LatencyHeading() {
  return absl::StrFormat(
      "Times in us, pairs are p50/p99.\n%3s %9s %10s %8s %6s %6s %4s %14s %14s %14s\n", "CPU",
      "stolen", "by threads", "longest", "gaps", "IRQs", "SMIs", "wake-up", "ring asleep",
      "ring awake");
}

std::string LatencyRow(const CpuLatency& latency) {
  return absl::StrFormat(
      "%3d %7.3f %% %8.3f %% %8.0f %6d %6d %4s %14s %14s %14s  %s\n", latency.cpu,
      latency.stolen_percent, latency.threads_percent, latency.longest_gap_us, latency.gaps,
      latency.interrupts,
      latency.firmware_interrupts ? std::to_string(*latency.firmware_interrupts) : "-",
      DelayText(latency.wake_up), DelayText(latency.ring_asleep), DelayText(latency.ring_awake),
      FitnessName(Judge(latency)));
}

std::string LatencyJson(const Latencies& latencies, const host::Cpus& recommended) {
  std::string text;
  json::Writer json(text, json::Writer::Layout::kIndented);
  json.BeginObject();
  json.Member("version", 1);
  json.Key("cpus");
  json.BeginArray();
  for (const CpuLatency& latency : latencies) {
    json.BeginObject();
    json.Member("cpu", latency.cpu);
    json.Member("verdict", FitnessName(Judge(latency)));
    json.Member("stolen_percent", latency.stolen_percent);
    json.Member("threads_percent", latency.threads_percent);
    json.Member("longest_gap_us", latency.longest_gap_us);
    json.Member("gaps", latency.gaps);
    json.Member("interrupts", latency.interrupts);
    if (latency.firmware_interrupts)
      json.Member("firmware_interrupts", *latency.firmware_interrupts);
    WriteDelay(json, "wake_up", latency.wake_up);
    WriteDelay(json, "ring_asleep", latency.ring_asleep);
    WriteDelay(json, "ring_awake", latency.ring_awake);
    json.EndObject();
  }
  json.EndArray();
  json.Member("shard_cpus", base::FormatCpuList(recommended));
  json.EndObject();
  return text + "\n";
}

}  // namespace martlet::doctor
