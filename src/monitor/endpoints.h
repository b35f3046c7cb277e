// Finds the endpoint of a request and reads its parameters.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "http/request.h"
#include "http/response.h"
#include "monitor/accounts.h"
#include "monitor/connz.h"
#include "monitor/jsz.h"
#include "monitor/pages.h"
#include "monitor/raftz.h"
#include "monitor/routez.h"
#include "monitor/subsz.h"

namespace martlet::monitor {

struct RootQuery {};
struct VarzQuery {};

/// The parsed request, or a http::Response if the path is unknown or a parameter is invalid.
using Wish =
    std::variant<http::Response, RootQuery, VarzQuery, RoutezQuery, HealthzQuery, ConnzQuery,
                 SubszQuery, AccountzQuery, AccstatzQuery, JszQuery, RaftzQuery>;

struct Asked {
  Wish wish;
  std::string_view counted;  // the path under which varz counts the request; empty: not counted
};

/// The paths of one server. All methods are treated as GET. A path with empty, `.` or `..` parts is
/// redirected to its normal form. Source: docs/internals/spec/monitoring-and-logs.md section 1;
/// reference startMonitoring.
class Endpoints {
 public:
  /// `base_path` is the configured prefix of all paths; `/a`, `a` and `/a/` are equivalent.
  explicit Endpoints(std::string_view base_path);

  Asked Read(const http::Request& request) const;
  /// The same for a path without the prefix.
  static Asked Read(std::string_view path, std::string_view query);

  /// Starts with a slash and does not end with one, unless it is a single slash.
  const std::string& base_path() const { return base_path_; }

 private:
  std::string base_path_;
};

}  // namespace martlet::monitor
