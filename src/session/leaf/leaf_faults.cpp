#include "session/leaf/leaf_faults.h"

#include <string>

#include "delivery/protocol_trace.h"
#include "proto/connect_info.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"

namespace martlet::session {

void CloseForParseError(LeafLink& link, const proto::RouteErrorDetail& detail,
                        const proto::RouteParserLimits& limits) {
  const std::string text = proto::LeafErrorText(detail);
  switch (detail.error) {
    case proto::RouteParseError::kUnknownOperation:
      return link.Refuse({.error = "Unknown Protocol Operation", .log = text});
    case proto::RouteParseError::kControlLine:
      return link.Refuse(
          {.error = text, .log = text, .reason = CloseReason::kMaximumControlLineExceeded});
    case proto::RouteParseError::kPayload: {
      if (!link.is_up()) return CloseForOperation(link, {.kind = detail.kind});
      return link.Refuse({.error = "Maximum Payload Violation",
                          .log = text + " vs " + std::to_string(limits.payload_bytes_max),
                          .reason = CloseReason::kMaximumMessagePayloadExceeded});
    }
    default:
      return link.Refuse({.log = text});
  }
}

void CloseForOperation(LeafLink& link, const proto::RouteOp& op) {
  link.Refuse({.error = "Unknown Protocol Operation",
               .log = "Unexpected " + std::string(proto::VerbOf(op.kind)) +
                      (link.is_up() ? " on a leafnode connection" : " during the handshake")});
}

void CloseForFault(LeafLink& link, LeafTraffic::Fault fault, std::string_view subject) {
  if (fault == LeafTraffic::Fault::kLoop) return link.CloseFor(leaf::CloseLink::Why::kLoop);
  link.Refuse(leaf::PermissionObjection(fault == LeafTraffic::Fault::kForbiddenMessage, subject));
}

void TraceLeafOperation(const ClientSession& client, const proto::RouteOp& op) {
  const bool is_secret = op.kind == proto::RouteOpKind::kConnect;
  client.Log(base::LogLevel::kTrace,
             TraceIn(proto::VerbOf(op.kind),
                     is_secret ? proto::RedactConnect(op.argument) : std::string(op.argument)));
  const std::string payload =
      TracePayload(Way::kIn, op.payload, op.header_bytes, client.context().settings->options);
  if (!payload.empty()) client.Log(base::LogLevel::kTrace, payload);
}

}  // namespace martlet::session
