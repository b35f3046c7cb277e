// Requests of the system account, as those of the monitoring port.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "http/response.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// The target of a request.
struct SystemTarget {
  std::string_view what;     // "CONNZ", "STATSZ"
  std::string_view account;  // empty: the server
};
/// `$SYS.REQ.SERVER.PING`, `$SYS.REQ.SERVER.<id>.VARZ`, `$SYS.REQ.ACCOUNT.<name>.CONNZ`.
SystemTarget TargetOf(std::string_view subject);

/// The path and query of the endpoint that knows the answer. `options` is the JSON text of the
/// request; can be empty. Empty: there is no such endpoint.
std::string PathOf(const SystemTarget& target, std::string_view options);

/// Whether the filter in `options` (server_name, cluster, host, tags, domain) leaves this server.
/// Nothing: it is no JSON object.
std::optional<bool> Concerns(const ServerSnapshot& server, std::string_view options);

/// The load of the server, as `nats server ls` shows it.
std::string Statsz(const ServerSnapshot& server, uint64_t sequence);
/// Only its names.
std::string Idz(const ServerSnapshot& server);
/// Puts the answer of an endpoint into an envelope.
std::string Enveloped(const ServerSnapshot& server, const http::Response& response,
                      uint64_t sequence);

}  // namespace martlet::monitor
