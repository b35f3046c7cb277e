// The table of requests, for the monitoring port and for the system account.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "http/request.h"
#include "http/response.h"
#include "monitor/accounts.h"
#include "monitor/client_command.h"
#include "monitor/connz.h"
#include "monitor/console.h"
#include "monitor/diagz.h"
#include "monitor/gatewayz.h"
#include "monitor/jsz.h"
#include "monitor/leafz.h"
#include "monitor/pages.h"
#include "monitor/raftz.h"
#include "monitor/routez.h"
#include "monitor/server_metrics.h"
#include "monitor/subscriber_count.h"
#include "monitor/subsz.h"

namespace martlet::monitor {

struct RootQuery {};
struct IdzQuery {};
struct StatszQuery {};
struct ReloadCommand {};
/// A page without options.
struct PlainQuery {
  http::Response (*page)(const ServerSnapshot& server);
};

/// The parsed request, or a http::Response if the path is unknown or a parameter is invalid.
using Wish =
    std::variant<http::Response, RootQuery, PlainQuery, RoutezQuery, HealthzQuery, ConnzQuery,
                 SubszQuery, AccountzQuery, AccstatzQuery, JszQuery, RaftzQuery, IdzQuery,
                 StatszQuery, ReloadCommand, ClientCommand, MetricsQuery, DiagzQuery, ConsoleQuery,
                 ConnsQuery, SubscriberQuery, LeafzQuery, GatewayzQuery>;

struct Asked {
  Wish wish;
  std::string_view counted;  // the path under which varz counts the request; empty: not counted
};

/// To whom a request of the system account is addressed.
struct SystemTarget {
  enum class Scope : uint8_t { kAllServers, kOneServer, kAccount };

  Scope scope = Scope::kAllServers;
  std::string_view what;     // "CONNZ", "STATSZ"
  std::string_view account;  // kAccount; empty: all
};
/// `$SYS.REQ.SERVER.PING`, `$SYS.REQ.SERVER.<id>.VARZ`, `$SYS.REQ.ACCOUNT.<name>.CONNZ`.
SystemTarget TargetOf(std::string_view subject);
/// Nothing: there is no such request. The account of the target overrides any in the options.
std::optional<Wish> ReadSystemRequest(const SystemTarget& target, Query& options);

/// The paths of one server. All methods are treated as GET. A path with empty, `.` or `..` parts is
/// redirected to its normal form. Source: docs/internals/spec/monitoring-and-logs.md section 1;
/// reference startMonitoring.
class Endpoints {
 public:
  /// `base_path` is the configured prefix of all paths; `/a`, `a` and `/a/` are equivalent.
  explicit Endpoints(std::string_view base_path);

  Asked Read(const http::Request& request) const;

  /// Starts with a slash and does not end with one, unless it is a single slash.
  const std::string& base_path() const { return base_path_; }

 private:
  std::string base_path_;
};

}  // namespace martlet::monitor
