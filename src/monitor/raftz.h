// The endpoint /raftz.
#pragma once

#include <string>

#include "http/response.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

struct RaftzQuery {
  StreamQuestion question;
  std::string account;  // empty: all
  std::string group;    // the same
};
RaftzQuery ReadRaftz(Query& query);

/// The Raft groups of this server, by account and name. Source: reference Raftz.
http::Response Raftz(const RaftzQuery& query, const ServerSnapshot& server);

}  // namespace martlet::monitor
