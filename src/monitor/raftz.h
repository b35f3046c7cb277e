// The endpoint /raftz.
#pragma once

#include <string>

#include "http/response.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

struct RaftzQuery {
  StreamQuestion question;
  std::string group;  // empty: all
};
RaftzQuery ReadRaftz(Query& query);

/// The Raft groups of one account on this server, by default the system account's.
/// Source: reference Raftz.
http::Response Raftz(const RaftzQuery& query, const ServerSnapshot& server);

}  // namespace martlet::monitor
