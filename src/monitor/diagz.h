// The endpoint /diagz.
#pragma once

#include <optional>
#include <vector>

#include "monitor/history.h"
#include "monitor/query.h"
#include "monitor/summary.h"

namespace martlet::monitor {

struct DiagzQuery {
  StreamQuestion question;
  bool checks_restart = false;
  bool wants_history = false;
};

/// What the control shard has found out.
struct OwnDiagnoses {
  std::vector<metrics::Diagnosis> refusals;
  std::vector<metrics::Diagnosis> restart_reasons;  // with DiagzQuery::checks_restart
  History& history;                                 // gets all diagnoses
  uint64_t now_ns = 0;                              // on its clock
};

/// Returns nothing if a parameter is invalid; query.error() has the reason.
std::optional<DiagzQuery> ReadDiagz(Query& query);

/// The diagnoses, whether the server can stop, and its view of the cluster.
http::Response Diagz(const DiagzQuery& query, const Summary& summary,
                     const std::vector<PeerSum>& peers, const std::vector<RemoteState>& remotes,
                     const ServerSnapshot& server, const OwnDiagnoses& own);

}  // namespace martlet::monitor
