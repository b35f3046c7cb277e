#include "delivery/leaf_output.h"

#include <string>

#include "delivery/leaf_peer.h"
#include "delivery/member_mark.h"
#include "delivery/message_writer.h"
#include "delivery/protocol_trace.h"

namespace martlet::delivery {

void LeafOutput::SendLine(std::string_view line) {
  out().Append(line);
  AfterAppend();
}

void LeafOutput::Deliver(const Message& message, std::string_view queues, bool takes_headers,
                         Origin origin) {
  if (message.subject.starts_with("$MQTT.") && screen_ != nullptr) [[unlikely]]
    return WriteScreened(message, queues, takes_headers, origin);
  Write(message, queues, takes_headers, origin);
}

void LeafOutput::WriteScreened(const Message& message, std::string_view queues, bool takes_headers,
                               Origin origin) {
  screen_(message, [&](const Message& passed) { Write(passed, queues, takes_headers, origin); });
}

void LeafOutput::Write(const Message& message, std::string_view queues, bool takes_headers,
                       Origin origin) {
  ShardCore& core = connection_.core();
  const uint64_t before = pending_bytes();
  if (message.trail_bytes != 0) [[unlikely]] {
    out().Append("+OK ");
    out().Append(message.trail());
    out().Append("\r\n");
  }
  if (!queues.starts_with(kGatewayMark)) [[likely]] {
    AppendLeafMessage(message, queues, takes_headers, out());
  } else {
    AppendResponse(message, queues, takes_headers);
  }
  if (message.trail_bytes != 0) [[unlikely]]
    out().Append("+OK\r\n");
  if (IsOfStream(message, origin))
    deliveries_.Add(pending_bytes() - before, before,
                    static_cast<uint64_t>(core.options->max_pending_bytes));
  const uint64_t bytes = message.count * message.payload.size();
  core.stats.leaf_out_messages.Add(message.count);
  core.stats.leaf_out_bytes.Add(bytes);
  connection_.CountOut(message.count, bytes);
  if (connection_.access() != nullptr && !message.reply.empty())
    connection_.access()->OnRequest(message.reply, core);
  if (connection_.Logs(base::LogLevel::kTrace)) [[unlikely]]
    connection_.Log(base::LogLevel::kTrace, TraceOut("LMSG " + std::string(message.subject)));
  AfterAppend();
}

void LeafOutput::DeliverMarked(Message message, std::string_view queues, bool takes_headers,
                               Origin origin) {
  // A response with a prefix has taken no route, and is meant to come back.
  if (!queues.starts_with(kGatewayMark)) {
    const std::string& account = connection_.core().accounts[account_].name;
    SetTrail(message, message.trail(), MemberMark(member_, account, message.subject), trail_);
  }
  Deliver(message, queues, takes_headers, origin);
}

void LeafOutput::AppendResponse(Message message, std::string_view queues, bool takes_headers) {
  // The peer finds a queue group only under the subject that it has announced.
  if (const size_t blank = queues.find(' '); blank != queues.npos)
    return AppendLeafMessage(message, queues.substr(blank + 1), takes_headers, out());
  const std::string prefixed = std::string(queues.substr(1)).append(message.subject);
  message.subject = prefixed;
  AppendLeafMessage(message, {}, takes_headers, out());
}

void LeafOutput::AfterAppend() {
  connection_.Touch();
  const auto limit = static_cast<uint64_t>(connection_.core().options->max_pending_bytes);
  if (deliveries_.Others(pending_bytes()) > limit && !connection_.closing()) [[unlikely]]
    connection_.CloseAsSlow("MaxPending", limit);
}

}  // namespace martlet::delivery
