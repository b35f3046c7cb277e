#include "jetstream/overview/offload_overview.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <absl/strings/str_cat.h>

#include "jetstream/gather.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"

namespace martlet::jetstream {
namespace {

std::vector<metrics::Diagnosis> OffloadDiagnosesOfShard(EngineContext& engine) {
  constexpr size_t kListedMax = 5;
  constexpr const char* kFix =
      "Run the command that the error names, if any. Otherwise try the bucket with 'martlet doctor "
      "-c FILE' on this server; it is retried until it works.";
  std::vector<metrics::Diagnosis> found;
  const auto add = [&](const Strand& strand, const char* kind, const char* effect,
                       const std::string& error) {
    if (error.empty() || found.size() >= kListedMax) return;
    found.push_back({kind, metrics::Diagnosis::Severity::kWarning,
                     absl::StrCat("Stream '", strand.account_name, " > ", strand.name, "' ", effect,
                                  ": ", error, "."),
                     kFix});
    found.back().account = strand.account_name;
    found.back().stream = strand.name;
  };
  engine.strands->ForEach([&](const Strand& strand) {
    const std::optional<OffloadStatus> status = StreamOffload::StatusOf(strand);
    if (!status) return;
    add(strand, "offload_stalled", "cannot move messages to or from its bucket", status->error);
    if (status->error.empty())
      add(strand, "offload_cleanup", "keeps unused objects", status->cleanup_error);
  });
  if (const std::string& error = engine.offload->remover.error(); !error.empty())
    found.push_back({"offload_cleanup", metrics::Diagnosis::Severity::kWarning,
                     "The objects of a deleted or recalled stream remain: " + error + ".", kFix});
  return found;
}

}  // namespace

void WriteOffloadTotals(const std::vector<StreamRow>& rows, const Totals& totals,
                        metrics::Exposition& out) {
  uint64_t bytes = 0;
  size_t stalled = 0;
  for (const StreamRow& row : rows) {
    if (!row.offload) continue;
    bytes += row.offload->offloaded_bytes;
    stalled += !row.offload->error.empty();
  }
  out.Single(
      {"martlet_offloaded_bytes", "Bytes of this server's streams that only the bucket has."},
      bytes);
  out.Single({"martlet_offload_stalled_streams",
              "Streams whose uploads, reads or recall fail on this server."},
             stalled);
  out.Single(
      {"martlet_offload_fetched_bytes_total", "Bytes that readers have requested from the bucket."},
      totals.fetched_bytes.load());
}

void WriteOffloadRows(const std::vector<StreamRow>& rows, metrics::Exposition& out) {
  out.Family(
      {"martlet_stream_tier_bytes", "Bytes of a replica that offloads: local or offloaded."});
  for (const StreamRow& row : rows) {
    if (!row.offload) continue;
    const metrics::Labels labels =
        metrics::Labels().With("account", row.account).With("stream", row.name);
    out.Sample(labels.With("tier", "local"), row.offload->local_bytes);
    out.Sample(labels.With("tier", "offloaded"), row.offload->offloaded_bytes);
  }
}

void DiagnoseOffload(EngineContext& engine, std::vector<metrics::Diagnosis>& out) {
  for (const auto& found : Gather(engine, &OffloadDiagnosesOfShard)) {
    if (found) out.insert(out.end(), found->begin(), found->end());
  }
}

}  // namespace martlet::jetstream
