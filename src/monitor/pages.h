// The endpoints that need no data from shards: /varz, /healthz, those of features that are off, and
// the page of links.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/response.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Source: docs/internals/spec/monitoring-and-logs.md section 2, /varz; reference Varz.
http::Response Varz(const ServerSnapshot& server);

/// Opens the object, with `server_id` and `now`.
void BeginAnswer(const ServerSnapshot& server, json::Writer& json);
/// A count for each kind of connection.
void WriteSlowByKind(const Totals& totals, json::Writer& json);
void WriteStaleByKind(const Totals& totals, json::Writer& json);
/// The trusted proxy of a connection, if `key` is not empty.
void WriteProxy(std::string_view key, json::Writer& json);

/// As a nats-server answers that has none.
http::Response Ipqueuesz(const ServerSnapshot& server);

inline constexpr std::string_view kNoGoRuntime =
    "martlet-server has no Go runtime to report on; profile it with perf";
/// Tools look for its error inside the answer.
http::Response Profilez(const ServerSnapshot& server);

/// The parameters of /healthz.
struct HealthzQuery {
  bool details = false;
  bool checks_operators = false;  // operators-valid
  bool checks_remotes = false;    // leaf-remotes-connected
  StreamQuestion question;        // what has to be there
  bool checks_cluster = true;     // false for liveness and readiness probes
  bool checks_streams = true;     // false for those too, and with js-meta-only
};
/// Returns nothing if a parameter is invalid; query.error() has the reason.
std::optional<HealthzQuery> ReadHealthz(Query& query);
/// Source: reference healthz.
http::Response Healthz(const HealthzQuery& query, const ServerSnapshot& server,
                       const std::vector<RemoteState>& remotes = {});

/// Links to the endpoints; `base_path` as in Endpoints.
http::Response RootPage(std::string_view base_path, bool has_console = true);

}  // namespace martlet::monitor
