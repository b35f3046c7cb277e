#include "companion/doctor/verdict.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>

#include <absl/status/statusor.h>

#include "companion/doctor/findings_text.h"
#include "companion/doctor/latency_probe.h"
#include "companion/doctor/live_tree.h"

namespace martlet::doctor {

std::string HostVerdict(const host::Cpus& cpus) {
  LiveTree tree;
  const Options defaults;
  host::Setup setup = host::SetupOf(defaults, cpus, tree);
  setup.cards = CardsOf(defaults.host);
  Checks checks = *SelectChecks({});
  std::erase_if(checks,
                [](const Check* check) { return check->is(kSampled) || check->is(kNotInReports); });
  // The host's settings shape the figures in a container, too.
  return VerdictText(Examiner(tree, setup, /*host_is_mine=*/true).Run(checks));
}

std::string LatencyVerdict(const host::Cpus& cpus) {
  constexpr size_t kCpusMax = 4;
  host::FileTree tree;
  const host::Setup setup = host::SetupOf(Options(), cpus, tree);
  const size_t count = std::min(cpus.size(), kCpusMax);
  Latencies latencies;
  for (size_t i = 0; i < count; ++i) {
    const absl::StatusOr<CpuLatency> latency =
        MeasureCpu(cpus[i], setup, std::chrono::milliseconds(500 / count));
    if (!latency.ok()) return std::string(latency.status().message());
    latencies.push_back(*latency);
  }
  return FitnessText(latencies);
}

}  // namespace martlet::doctor
