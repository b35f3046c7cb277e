// What /jsz and /healthz say about single accounts and streams.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jetstream/account.h"
#include "jetstream/context.h"
#include "jetstream/stream/offline_streams.h"
#include "metrics/diagnosis.h"
#include "metrics/listing.h"

namespace martlet::jetstream {

/// Empty names select all, and are not checked.
struct ReportRequest {
  std::string account;
  std::string stream;
  std::string consumer;
  // The level of detail.
  bool accounts = false;
  bool streams = false;
  bool consumers = false;
  bool config = false;
  bool raft = false;  // Report::raft_groups
  bool group_names = false;
  bool led_only = false;  // no streams that another server leads
  // Among the accounts, unless one is named.
  uint64_t offset = 0;
  uint64_t limit = UINT64_MAX;
  bool is_health_check = false;  // it does not wait behind other reports
  // For Report::listing.
  bool metrics = false;
  bool diagnoses = false;
  bool exporter_names = false;
  uint64_t streams_max = 0;
  uint64_t consumers_max = 0;
  metrics::Selection selection = {};  // with `diagnoses`
  bool storage = false;               // likewise
};

struct Report {
  std::string accounts;                // a JSON array
  std::string missing;                 // the error for /healthz; empty: all that was named exists
  std::vector<OfflineStream> offline;  // that the names may refer to
  // After Engine::Join().
  std::string meta_error = {};    // for /healthz; empty: it follows a meta leader and is current
  std::string meta_cluster = {};  // the JSON object of that name in /jsz
  std::string raft_groups = {};   // the JSON object of /raftz
  // With `group_names`.
  uint64_t led_streams = 0;
  uint64_t led_consumers = 0;
  std::string listing = {};  // the metrics, or with `diagnoses` a JSON array of streams
  metrics::Unlisted unlisted = {};
  std::vector<metrics::Diagnosis> diagnoses = {};
  std::vector<metrics::Diagnosis> stop_reasons = {};
  std::string storage = {};  // see DescribeStorage()
};

/// For Report::missing.
std::string MissingStream(const std::string& account, const std::string& stream);

/// `accounts` are those with JetStream. It suspends the calling turn: see Survey().
Report MakeReport(Context& asker, const std::vector<const Account*>& accounts,
                  const ReportRequest& request);

}  // namespace martlet::jetstream
