#include "delivery/recipient.h"

#include <string>

#include "delivery/import_host.h"
#include "delivery/mqtt_output.h"
#include "delivery/protocol_trace.h"
#include "subject/reserved.h"

namespace martlet::delivery {

using base::LogLevel;

void Access::OnRequest(std::string_view reply, ShardCore& core) {
  if (subject::IsTrackedReply(reply) && core.import_host != nullptr) [[unlikely]]
    core.import_host->OnTrackedRequest(reply);
  if (!replies_) return;
  // The response would be a request to the server that neither client is allowed to make.
  if (reply.front() == '$' && (subject::IsStreamApi(reply) || reply.starts_with("$SYS.REQ.")))
    return;
  if (core.publish_cache.MayPublish(user_->permissions, reply)) return;
  replies_->Grant(reply, core.now_ns);
}

Recipient::Recipient(ShardCore& core, Transport& transport, uint64_t id)
    : Session(core, transport), id_(id) {}
Recipient::~Recipient() = default;

void Recipient::Deliver(const Subscription& subscription, const Message& message,
                        Audience audience) {
  AppendMessage(message, subscription.sid(), wishes_.headers, outbound(), audience);
  AfterMessage(subscription, message);
}

void Recipient::DeliverShared(const Subscription& subscription, const Message& message,
                              const SharedBytes& written) {
  outbound().AppendShared(written);
  AfterMessage(subscription, message);
}

[[gnu::always_inline]] inline void Recipient::AfterMessage(const Subscription& subscription,
                                                           const Message& message) {
  const uint64_t bytes = message.count * message.payload.size();
  core_.stats.out_messages.Add(message.count);
  core_.stats.out_bytes.Add(bytes);
  CountOut(message.count, bytes);
  if (access_ != nullptr && !message.reply.empty()) access_->OnRequest(message.reply, core_);
  if (Logs(LogLevel::kTrace)) [[unlikely]]
    LogMessage(subscription, message);
  constexpr size_t kBurstBytes = size_t{4} << 20;  // a backlog, however young
  const size_t pending = outbound().pending_bytes();
  if (pending > kBacklogBytes && (backlog_ms() >= kBehindMs || pending > kBurstBytes))
      [[unlikely]] {
    // Not the message's subject, which may contain a key, and would show on the monitoring port.
    if (const subject::Filter* const filter = subscription.owner().filter)
      core_.backlog_subjects.Note(id_, backlog_episode(), filter->text(), bytes + message.count);
  }
  AfterAppend();
}

void Recipient::LogMessage(const Subscription& subscription, const Message& message) const {
  Log(LogLevel::kTrace, TraceOut(MessageLine(message, subscription.sid(), wishes_.headers)));
  const bool stripped = message.header_bytes > 0 && !wishes_.headers;
  const std::string payload =
      TracePayload(Way::kOut, message.payload.substr(stripped ? message.header_bytes : 0),
                   stripped ? 0 : message.header_bytes, *core_.options);
  if (!payload.empty()) Log(LogLevel::kTrace, payload);
}

void Recipient::DeliverStatus(const Subscription& subscription, std::string_view reply,
                              std::string_view block) {
  AppendStatus(reply, subscription.sid(), block, outbound());
  if (Logs(LogLevel::kTrace)) {
    const std::string size = std::to_string(block.size());
    Log(LogLevel::kTrace, TraceOut("HMSG " + std::string(reply) + " " +
                                   std::string(subscription.sid()) + " " + size + " " + size));
  }
  AfterAppend();
}

}  // namespace martlet::delivery
