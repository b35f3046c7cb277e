#include "session/gateway/early_reads.h"

#include <algorithm>

#include "delivery/delivery.h"
#include "delivery/leaf_peer.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/routed_message.h"
#include "session/shard_context.h"
#include "subject/domain.h"
#include "subject/stream_reads.h"

namespace martlet::session {

bool EarlyReads::IsForOtherCluster(std::string_view subject) {
  const auto alias = subject::ParseDomainAlias(subject);
  if (alias) subject = alias->subject;
  if (!subject::IsPullOrDirectGet(subject)) return false;
  return std::ranges::any_of(directory_.Read(links_), [&](const LinkDirectory::Entry& link) {
    return alias ? link.gateway->domain == alias->domain
                 : link.gateway->shares_plain.load(std::memory_order_relaxed) ||
                       link.gateway->shares_streams.load(std::memory_order_relaxed);
  });
}

bool EarlyReads::Hold(const Message& request, uint64_t client) {
  if (!IsForOtherCluster(request.subject)) return false;
  proto::RouteOp op;
  op.subject = request.subject;
  op.reply = request.reply;
  op.header_bytes = request.header_bytes;
  op.header_size_text = request.header_size_text;
  op.size_text = request.size_text;
  op.payload = request.payload;
  if (!waiting_.Add(request.account, op, context_.now_ns, client)) return false;
  if (!timer_.armed()) context_.timers.Arm(timer_, UnmatchedMessages::kMatchAgainMs);
  return true;
}

void EarlyReads::OnTimer() {
  waiting_.Release(
      context_.now_ns,
      [&](AccountId account, std::string_view subject) {
        return !context_.cache.Match(account, subject).empty();
      },
      [&](AccountId account, const proto::RouteOp& op, uint64_t sender) {
        const auto found = context_.clients.find(sender);
        if (found == context_.clients.end()) return;
        ClientSession& client = AsClient(*found->second);
        if (client.closing() || client.account() != account) return;
        const Message request = MessageOf(op, account, nullptr);
        if (LeafLink* const link = client.leaf()) return link->traffic()->PublishHeld(request);
        if (context_.delivery->Publish(request, &client)) return;
        context_.stats.unwanted.Add();
        context_.delivery->AnswerNoResponders(request, client);
      });
  if (!waiting_.empty()) context_.timers.Arm(timer_, UnmatchedMessages::kMatchAgainMs);
}

}  // namespace martlet::session
