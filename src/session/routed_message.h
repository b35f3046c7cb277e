// The message in an operation of a route or a link. Pure.
#pragma once

#include <string>
#include <string_view>

#include "delivery/import_trail.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "proto/route_parser.h"
#include "session/vocabulary.h"
#include "subject/reserved.h"

namespace martlet::session {

// `$JS.ACK.<eight tokens or more>@<subject>`: a message of another server's stream. Its receivers
// read the subject behind the `@`, and answer to what stands in front of it.
// Source: docs/internals/spec/route-protocol.md section 5.3; reference processInboundRoutedMsg.
inline bool SplitStreamReply(std::string_view reply, delivery::Message& message) {
  if (!reply.starts_with("$JS.ACK.")) return false;
  // The names of the stream and the consumer, among the first eight tokens, may contain an `@`.
  size_t at = 0;
  for (int dots = 0; dots < 8 && at != reply.npos; ++dots) at = reply.find('.', at + 1);
  at = reply.find('@', at);
  if (at == reply.npos) return false;
  message.reply = reply.substr(0, at);
  message.shown_subject = reply.substr(at + 1);
  return true;
}

[[gnu::always_inline]] inline delivery::Message MessageOf(const proto::RouteOp& op,
                                                          subject::AccountId account,
                                                          base::KeptMemory* memory) {
  delivery::Message message = {
      .account = account,
      .subject = op.subject,
      .reply = subject::WithoutGatewayPrefix(op.reply),
      .header_size_text = op.header_bytes > 0 ? op.header_size_text : std::string_view(),
      .size_text = op.size_text,
      .header_bytes = op.header_bytes,
      .payload = op.payload,
      .memory = memory};
  SplitStreamReply(message.reply, message);
  return message;
}

/// Moves what a route says about a message into it. Returns the rest of the queue groups.
[[gnu::always_inline]] inline std::string_view TakeRouteMarks(const proto::RouteOp& op,
                                                              Message& message,
                                                              std::string& trail_buffer) {
  if (!op.origin.empty()) [[unlikely]]
    message.set_leaf_origin(op.origin.substr(0, kLeafOriginBytesMax));
  std::string_view queues = op.queues;
  if (queues.empty()) return queues;
  message.is_private = TakeMark(kPrivateMark, queues);
  message.is_in_transfer = delivery::TakeLastMark(delivery::kTransferMark, queues);
  if (const std::string_view trail = delivery::TakeTrailMark(queues); !trail.empty())
    SetTrail(message, trail, trail_buffer);
  return queues;
}

}  // namespace martlet::session
