// What the system account's requests and answers have besides those of the monitoring port.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "http/response.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Whether the filter in `options` (server_name, cluster, host, tags, domain) leaves this server.
bool Concerns(const Options& settings, const proto::ServerInfo& info, Query& options);

/// Only its names.
std::string Idz(const ServerSnapshot& server);
/// The body of the events LAMEDUCK and SHUTDOWN.
std::string ServerEvent(const ServerSnapshot& server, uint64_t sequence);
/// Puts the answer of an endpoint under the name `member`, or its error under "error".
std::string Enveloped(const ServerSnapshot& server, const http::Response& response,
                      uint64_t sequence, std::string_view member = "data");

}  // namespace martlet::monitor
