// The endpoints that need no data from shards: /varz, /healthz and the page of links.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "http/response.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Source: docs/internals/spec/monitoring-and-logs.md section 2, /varz; reference Varz.
http::Response Varz(const ServerSnapshot& server);

/// The parameters of /healthz.
struct HealthzQuery {
  bool details = false;
  StreamQuestion question;     // what has to be there
  bool checks_cluster = true;  // false for liveness and readiness probes
  bool checks_streams = true;  // false for those too, and with js-meta-only
};
/// Returns nothing if a parameter is invalid; query.error() has the reason.
std::optional<HealthzQuery> ReadHealthz(Query& query);
/// Source: reference healthz.
http::Response Healthz(const HealthzQuery& query, const ServerSnapshot& server);

/// Links to the endpoints; `base_path` as in Endpoints.
http::Response RootPage(std::string_view base_path);

}  // namespace martlet::monitor
