// /metrics: its parameters, and what it says about the process, the accounts and the cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "metrics/exposition.h"
#include "monitor/query.h"
#include "monitor/summary.h"

namespace martlet::monitor {

inline constexpr std::string_view kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

struct MetricsQuery {
  StreamQuestion question;
  uint64_t accounts_max = 0;
};
/// Returns nothing if a parameter is invalid; query.error() has the reason.
std::optional<MetricsQuery> ReadMetrics(Query& query);

/// The traffic of each account, from scrape to scrape.
///
/// A client that closes during a walk is missed by it. Prometheus would take the dip for a restart
/// and report all traffic so far as new, so no total is let fall.
class AccountTraffic {
 public:
  using ByName = std::map<std::string, AccountTotals, std::less<>>;

  /// Of the connections that have closed, for each account.
  static ByName ClosedTraffic(const AccountView& view);
  /// `closed` is ClosedTraffic() from before the walk. Accounts that it lacks are dropped.
  void Update(const ByName& closed, const Summary& summary);
  const ByName& totals() const { return totals_; }

 private:
  ByName totals_;
};

struct MetricsInput {
  const MetricsQuery& query;
  const ServerSnapshot& server;
  const Summary& summary;
  const AccountTraffic& traffic;
  const std::vector<PeerSum>& peers;
  const std::vector<RemoteState>& remotes;
};

void WriteServerMetrics(const MetricsInput& in, metrics::Exposition& out);
/// What prometheus-nats-exporter makes of /varz and the other pages, without /jsz.
void WriteExporterMetrics(const MetricsInput& in, metrics::Exposition& out);

/// The accounts that get series of their own: those with clients first.
std::vector<const AccountTraffic::ByName::value_type*> ListedAccounts(const MetricsInput& in);
/// Whether /healthz would say so.
bool IsHealthy(const ServerSnapshot& server);

}  // namespace martlet::monitor
