#include "session/route/early_requests.h"

#include "delivery/delivery.h"
#include "session/routed_message.h"
#include "session/shard_context.h"

namespace martlet::session {

bool EarlyRequests::IsAwaited(subject::AccountId account, std::string_view reply) const {
  return !context_.cache.MatchOnce(account, reply).empty();
}

bool EarlyRequests::Hold(subject::AccountId account, const proto::RouteOp& request) {
  if (request.reply.starts_with('$') || IsAwaited(account, request.reply) ||
      !waiting_.Add(account, request, context_.now_ns))
    return false;
  if (!timer_.armed()) context_.timers.Arm(timer_, UnmatchedMessages::kMatchAgainMs);
  return true;
}

void EarlyRequests::OnTimer() {
  waiting_.Release(
      context_.now_ns,
      [this](AccountId account, std::string_view reply) { return IsAwaited(account, reply); },
      [this](AccountId account, const proto::RouteOp& op, uint64_t /*sender*/) {
        Message request = MessageOf(op, account, nullptr);
        const std::string_view queues = TakeRouteMarks(op, request, context_.received_trail);
        context_.delivery->PublishRouted(request, queues, route_,
                                         context_.cache.Match(account, request.subject));
      });
  if (!waiting_.empty()) context_.timers.Arm(timer_, UnmatchedMessages::kMatchAgainMs);
}

}  // namespace martlet::session
