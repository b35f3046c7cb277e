// What a link's peer and the log are told about bad input.
#pragma once

#include <string_view>

#include "proto/route_parser.h"
#include "session/interest/leaf_traffic.h"

namespace martlet::session {

class ClientSession;
class LeafLink;

[[gnu::cold]] void CloseForParseError(LeafLink& link, const proto::RouteErrorDetail& detail,
                                      const proto::RouteParserLimits& limits);
/// For one that links do not have, or not before they are up.
[[gnu::cold]] void CloseForOperation(LeafLink& link, const proto::RouteOp& op);
[[gnu::cold]] void CloseForFault(LeafLink& link, LeafTraffic::Fault fault,
                                 std::string_view subject);

[[gnu::cold]] void TraceLeafOperation(const ClientSession& client, const proto::RouteOp& op);

}  // namespace martlet::session
