#include "delivery/gateway_recipient.h"

#include "delivery/leaf_peer.h"
#include "delivery/marked_queues.h"
#include "delivery/message_writer.h"
#include "delivery/protocol_trace.h"
#include "delivery/request_info.h"
#include "subject/ack_mark.h"
#include "subject/cluster_scope.h"
#include "subject/reserved.h"

namespace martlet::delivery {

void GatewayRecipient::Deliver(const Message& message, std::string_view queues, Origin origin) {
  // What an untried link takes before its queue is long may only have filled the socket buffers.
  const uint64_t pending = outbound().pending_bytes();
  if (pending < kBacklogBytes || (pending < limit() / 4 && GatewayPace::IsUntried(sent_bytes())))
    pace_.OnIdle(sent_bytes(), pending, core_.timers.now());
  const std::string& account = core_.accounts[message.account].name;
  const bool is_ordinary = !message.subject.starts_with('$') && !message.is_private &&
                           !IsForClientsOnly(origin) && !queues.starts_with(kGatewayMark) &&
                           message.reply.empty() && message.trail_bytes == 0;
  if (is_ordinary) [[likely]] {
    AppendRouteMessage(message, account, queues, takes_headers_, outbound());
  } else {
    if (IsFromLeaf(origin) && IsOfForeignUser(message)) return;
    AppendRewritten(message, queues, origin);
    if (IsOfStream(message, origin))
      deliveries_.Add(outbound().pending_bytes() - pending, pending, limit());
  }
  const uint64_t bytes = message.count * message.payload.size();
  core_.stats.gateway_out_messages.Add(message.count);
  core_.stats.gateway_out_bytes.Add(bytes);
  CountOut(message.count, bytes);
  ShardCore::RouteTraffic& of_account = core_.GatewayTrafficOf(message.account);
  of_account.out_msgs += message.count;
  of_account.out_bytes += bytes;
  if (Logs(base::LogLevel::kTrace)) [[unlikely]]
    Log(base::LogLevel::kTrace, TraceOut("RMSG " + account + " " + std::string(message.subject)));
  AfterAppend();
}

// Of a message from a link. The servers here ignore such a request, and those of other clusters
// could not tell that it has crossed one; see session::SystemRequests.
bool GatewayRecipient::IsOfForeignUser(const Message& message) const {
  if (!message.subject.starts_with("$SYS.REQ.ACCOUNT.") ||
      core_.accounts[message.account].name != core_.options->system_account)
    return false;
  for (uint32_t i = 0; i < message.count; ++i) {
    if (MayHaveRequestInfo(message.payload_line(i).substr(0, message.header_bytes))) return true;
  }
  return false;
}

void GatewayRecipient::AppendRewritten(Message message, std::string_view queues, Origin origin) {
  RewriteReply(message, origin);
  RewriteSubject(message, queues);
  MarkedQueues marked(queues.begin(), queues.end());
  if (is_martlet_ && IsForClientsOnly(origin)) marked = WithMark(kForClientsOnly, queues);
  if (is_martlet_ && message.is_private) marked = WithMark(kPrivateMark, ViewOf(marked));
  if (is_martlet_) AppendTrailMark(message.trail(), marked);
  AppendRouteMessage(message, core_.accounts[message.account].name, ViewOf(marked), takes_headers_,
                     outbound());
}

void GatewayRecipient::RewriteSubject(Message& message, std::string_view& queues) {
  const auto ack = subject::AckSubject::Parse(message.subject);
  const bool is_short_ack = ack && !ack->is_long;
  if (is_short_ack) {
    // The mark of a leaf node, or of a cluster that the consumer has left, is still needed there.
    const subject::AckMark mark = subject::AckMarkOf(message.subject);
    subject::AppendMarkedAck(*ack, peer_ != nullptr && peer_->HasAckMark(mark) ? 0 : mark,
                             subject_.erase());
  }
  const bool is_unqualified =
      is_short_ack ||
      ((ack || !keeps_domain_) && subject::Unqualify(message.subject, peer_domain_, subject_)) ||
      (subject::Unqualify(message.subject, subject::kReferenceDomain, subject_) &&
       core_.accounts[message.account].name == core_.options->system_account);
  if (is_unqualified) message.subject = subject_;
  if (!queues.starts_with(kGatewayMark)) return;
  const std::string_view prefix = queues.substr(1, subject::kGatewayPrefixBytes);
  queues.remove_prefix(std::min(queues.size(), prefix.size() + 2));
  // The peer finds a queue group only under the subject that it has announced.
  if (!queues.empty()) return;
  if (!is_unqualified) subject_ = message.subject;
  message.subject = subject_.insert(0, prefix);
}

void GatewayRecipient::RewriteReply(Message& message, Origin origin) {
  if (message.reply.empty()) return;
  // Only the publisher's own cluster may tell it that the copy is stored.
  if (!shares_plain_ && !shares_streams_ && subject::IsMqttCopy(message.subject)) {
    message.reply = {};
    return;
  }
  const bool is_own = !own_domain_.empty() && !IsFromLeaf(origin);
  const auto ack = is_own ? subject::AckSubject::Parse(message.reply) : std::nullopt;
  if (ack && ack->cluster.empty()) {
    if (keeps_short_acks_ && subject::AckMarkOf(message.reply) != 0) return;
    reply_.clear();
    subject::AppendMarkedAck(*ack, 0, subject_.erase());
    subject::AckSubject{.rest =
                            std::string_view(subject_).substr(subject::AckSubject::kRoot.size())}
        .AppendFor(own_domain_, reply_);
    message.reply = reply_;
  } else if (!subject::HasGatewayPrefix(message.reply) &&
             young_.Covers(message.account, message.reply, core_.now_ns)) {
    message.reply = reply_.assign(reply_prefix_).append(message.reply);
  }
}

void GatewayRecipient::AfterAppend() {
  constexpr uint64_t kBytesWhileSpent = uint64_t{1} << 20U;
  Touch();
  const uint64_t pending = outbound().pending_bytes();
  if (pending <= std::min(limit(), kBytesWhileSpent) || closing()) [[likely]]
    return;
  // Those who cannot be held, and messages that are on their way, may exceed the limit briefly.
  if (const uint64_t others = deliveries_.Others(pending);
      others > limit() * 2 || (others > limit() && !IsFast())) {
    CloseAsSlow("MaxPending", limit());
  } else if (core_.output_budget.spent() && !IsFast()) {
    CloseAsSlow("MaxPendingTotal", core_.output_budget.bytes_max());
  }
}

bool GatewayRecipient::Hold(uint64_t publisher, unsigned shard) {
  if (held_.empty()) OnFull();
  return held_.emplace(publisher, shard).second;
}

}  // namespace martlet::delivery
