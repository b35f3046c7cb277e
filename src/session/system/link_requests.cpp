#include "session/system/link_requests.h"

#include <optional>

#include "delivery/delivery.h"
#include "leaf/reports.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/owned_message.h"
#include "session/system/system_requests.h"
#include "session/system/user_info.h"
#include "session/trace/traced_runs.h"

namespace martlet::session {

bool TakeLinkRequest(const Message& request, ClientSession& link) {
  if (!request.subject.starts_with("$SYS.REQ.")) return true;
  const ShardContext& context = link.context();
  if (leaf::IsUnnamedReport(request.subject, link.leaf()->traffic()->role().takes) &&
      context.accounts[request.account].name != context.options->system_account) {
    // It is no violation: the peer passes on every `nats account report` of its users.
    if (link.Logs(base::LogLevel::kDebug)) {
      link.Log(base::LogLevel::kDebug,
               "Ignoring a request on " + std::string(request.subject) +
                   ": no allow entry in the permissions of the link's user names it");
    }
    return false;
  }
  if (proto::IsProbe(request.payload.substr(0, request.header_bytes))) return true;
  if (request.subject == kUserInfoSubject) {
    AnswerUserInfo(request, link);
  } else {
    AskAboutAccount(request.account, request, link);
  }
  return true;
}

void PassRequestToLinks(const Message& request, ClientSession& client) {
  if (client.is_leaf_link()) return;
  ShardContext& context = client.context();
  const subject::MatchResult& match = context.cache.Match(request.account, request.subject);
  if (match.leaves.empty()) return;
  // This server sends no event about it, so those of others would have no beginning.
  std::optional<OwnedMessage> untraced;
  if (TraceRequestOf(request)) untraced = Untraced(request);
  const Message message = untraced ? untraced->view() : request;
  const Source source = {&client, client.id(), context.shard};
  context.delivery->leaves().AddTargets(match, message, source);
  context.delivery->peers().SendToTargets(message, source);
}

bool IsTrustedReply(std::string_view reply, const ClientSession& client) {
  return client.leaf() == nullptr ? client.HasPublishPermission(reply)
                                  : client.leaf()->traffic()->rules().Takes(reply);
}

}  // namespace martlet::session
