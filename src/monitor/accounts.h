// The endpoints /accountz and /accstatz.
#pragma once

#include <string>
#include <vector>

#include "monitor/query.h"
#include "monitor/summary.h"

namespace martlet::monitor {

/// /accountz without `acc`: their names.
struct AccountzQuery {
  std::string account;  // empty: all
  bool detail_only = false;
};
/// /accstatz.
struct AccstatzQuery {
  bool unused = false;                     // also those without connections
  std::vector<std::string> accounts = {};  // only these; empty: all
};
/// `$SYS.REQ.ACCOUNT.<name>.CONNS`.
struct ConnsQuery {
  std::string account;
};

http::Response AccountNames(const ServerSnapshot& server);

// Source: docs/internals/spec/monitoring-and-logs.md section 2, /accountz and /accstatz; reference
// accountInfo, AccountStatz.
http::Response AccountDetails(const AccountzQuery& query, const Summary& summary,
                              const ServerSnapshot& server);
http::Response Accstatz(const AccstatzQuery& query, const Summary& summary,
                        const ServerSnapshot& server);

/// The event `account_connections`. REQUIRES: the server has the account.
std::string ConnsEvent(const std::string& account, const Summary& summary,
                       const ServerSnapshot& server, uint64_t sequence, std::string_view id);

}  // namespace martlet::monitor
