#include "control/monitoring/refusal_diagnoses.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/refusals.h"
#include "monitor/go_values.h"

namespace martlet::control {
namespace {

using base::Refusal;
using RefusalCase = base::Refusals::Case;

metrics::Diagnosis DiagnoseRefusal(const RefusalCase& one, bool is_clustered, uint64_t now_ms) {
  using Severity = metrics::Diagnosis::Severity;
  const base::RefusalTexts& texts = base::TextsOf(one.reason);
  std::string text = one.Describe();
  if (is_clustered && (one.reason == Refusal::kMaxFile || one.reason == Refusal::kMaxMem))
    text += " This applies only to the streams that it leads. As a follower, it goes on storing.";
  if (one.count > 0) {
    const auto ago_ms = static_cast<int64_t>(now_ms - std::min(now_ms, one.last_ms));
    text += " Refusals: " + std::to_string(one.count) + ", the last one " +
            monitor::UptimeText(ago_ms * 1'000'000) + " ago.";
  }
  return {texts.kind,
          texts.weight == base::RefusalTexts::Weight::kLimit ? Severity::kWarning : Severity::kInfo,
          std::move(text),
          std::string(texts.fix),
          one.account,
          one.stream};
}

}  // namespace

std::vector<metrics::Diagnosis> DiagnoseRefusals(shard::Shared& shared,
                                                 const monitor::ServerSnapshot& server) {
  const uint64_t now_ms = base::MonotonicNanoseconds() / 1'000'000;
  std::vector<RefusalCase> cases = shared.interconnect.refusals().Recent(now_ms);
  if (shared.streams != nullptr) {
    for (RefusalCase& one : shared.streams->refusals().Recent(now_ms)) {
      // Clients and streams both feel it.
      const auto same = std::ranges::find(cases, Refusal::kLowMemory, &RefusalCase::reason);
      if (one.reason != Refusal::kLowMemory || same == cases.end()) {
        cases.push_back(std::move(one));
        continue;
      }
      same->count += one.count;
      same->last_ms = std::max(same->last_ms, one.last_ms);
    }
  }
  const auto add_if = [&](bool is_reached, Refusal reason) {
    if (is_reached && std::ranges::count(cases, reason, &RefusalCase::reason) == 0)
      cases.push_back({reason});
  };
  const monitor::StreamTotals& streams = server.streams;
  add_if(std::cmp_greater(streams.store_bytes, streams.max_store_bytes), Refusal::kMaxFile);
  add_if(std::cmp_greater(streams.memory_bytes, streams.max_memory_bytes), Refusal::kMaxMem);
  add_if(shared.interconnect.memory().is_short(), Refusal::kLowMemory);
  add_if(std::cmp_greater_equal(server.totals.connections, server.options.max_connections),
         Refusal::kMaxConnections);
  std::vector<metrics::Diagnosis> diagnoses;
  diagnoses.reserve(cases.size());
  for (const RefusalCase& one : cases)
    diagnoses.push_back(DiagnoseRefusal(one, server.options.cluster.port != 0, now_ms));
  return diagnoses;
}

void ForgetRefusals(shard::Shared& shared) {
  shared.interconnect.refusals().Clear();
  if (shared.streams != nullptr) shared.streams->refusals().Clear();
}

}  // namespace martlet::control
