// The settings of Gateways, and all events and actions, including those that concern no shard.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <martlet/options.h>

#include "cluster/events.h"
#include "cluster/neighbourhood.h"
#include "gateway/events.h"

namespace martlet::gateway {

/// A reload replaces them.
struct Settings {
  std::string server_id;
  std::string server_name;
  std::string version;  // as in INFO
  int64_t max_payload = 0;
  bool headers = true;
  GatewayOptions options;
  cluster::Endpoint address;        // that is announced; its `ip` may be a name
  bool password_is_hashed = false;  // with bcrypt
  bool is_guarded = false;          // the port admits by address: see cluster::PortGate
  bool has_store = false;           // JetStream is enabled here
  bool shares_streams = false;      // it has the scope `supercluster`
  bool has_routes = false;          // in the configuration
  int64_t connect_error_reports = 3600;
  int64_t reconnect_error_reports = 1;
};

using Event =
    std::variant<cluster::Resolved, cluster::Dialed, cluster::DialFailed, cluster::Accepted,
                 cluster::PasswordChecked, cluster::Neighbourhood, cluster::GatewayNews, LinkEvent>;

/// For the session of a link.
struct ToLink {
  LinkId link = 0;
  LinkAction action;
};
/// Send a line to a member of this cluster.
struct ToRoute {
  LinkId route = 0;
  std::string line;
};
/// Requests for JetStream go to the nats-servers of another cluster, or no longer.
struct RelayRequests {
  bool on = false;
};

using Action =
    std::variant<cluster::Resolve, cluster::Connect, cluster::Abandon, cluster::CheckPassword,
                 cluster::LogLine, ToLink, ToRoute, RelayRequests>;
using Actions = std::vector<Action>;

}  // namespace martlet::gateway
