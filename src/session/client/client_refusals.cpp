#include "session/client/client_refusals.h"

#include <string>

#include "base/clock.h"

namespace martlet::session {

void ReportRefusal(ShardContext& context, base::Refusal reason, std::string_view account) {
  const std::string line = context.outbox.interconnect().refusals().Add(
      reason, base::MonotonicNanoseconds() / 1'000'000, account);
  if (!line.empty()) context.log.Write(base::TextsOf(reason).level(), line);
}

void ReportRefusal(const ClientSession& client, base::Refusal reason) {
  ShardContext& context = client.context();
  ReportRefusal(context, reason, context.outbox.interconnect().accounts()[client.account()].name);
}

void ReportLimitOrMemory(const ClientSession& client, base::Refusal limit) {
  ShardContext& context = client.context();
  if (context.outbox.interconnect().memory().is_short())
    return ReportRefusal(context, base::Refusal::kLowMemory);
  // A connection that is one too many has no account yet.
  limit == base::Refusal::kMaxConnections ? ReportRefusal(context, limit)
                                          : ReportRefusal(client, limit);
}

}  // namespace martlet::session
