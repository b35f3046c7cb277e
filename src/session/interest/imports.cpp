#include "session/interest/imports.h"

#include "delivery/delivery.h"
#include "session/client/client_session.h"
#include "session/interest/leaf_board.h"
#include "session/interest/local_interest.h"
#include "session/system/system_events.h"
#include "session/system/system_requests.h"
#include "session/system/user_info.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

// An exporter must not instruct the importer's JetStream or its MQTT, or answer for its server.
bool MayImport(const subject::Filter& filter) {
  return filter.account() != subject::kGlobalAccount && filter.queue() != kPrivateGroup &&
         !filter.text().starts_with("$SYS.") && !filter.text().starts_with("$MQTT.") &&
         !subject::IsReservedDestination(filter.text());
}

bool SameLinks(const accounts::Routing* a, const accounts::Routing* b,
               std::vector<accounts::LinkPointer> accounts::Routing::*links) {
  if (a != nullptr && b != nullptr) return a->*links == b->*links;
  return (a == nullptr || (a->*links).empty()) && (b == nullptr || (b->*links).empty());
}

}  // namespace

Imports::Imports(ShardContext& context) : context_(context) {
  context_.imports = this;
  context_.import_host = this;
}

const accounts::Version* Imports::Apply(const accounts::Change& change) {
  const accounts::Routing* const before = context_.versions.RoutingOf(change.id);
  accounts::VersionPointer old = context_.versions.Apply(change);
  const accounts::Routing* const now = context_.versions.RoutingOf(change.id);
  if (before != nullptr || now != nullptr) {
    context_.cache.SetRules(change.id, now == nullptr ? nullptr : &now->rules);
    context_.index.Invalidate(change.id);
  }
  AwaitedReplies& replies = context_.delivery->imports().replies();
  if (!SameLinks(before, now, &accounts::Routing::streams)) UpdateShadows(change.id, now);
  if (!SameLinks(before, now, &accounts::Routing::services)) {
    replies.OnImportsChanged(change.id, now);
    if (now != nullptr) latency_.Prepare(*now);
  }
  if (before != nullptr || now != nullptr) context_.interest->leaves().OnAccountChanged(change.id);
  if (change.version == nullptr) replies.CloseInbox(change.id);
  return old == nullptr ? nullptr : replaced_.emplace_back(std::move(old)).get();
}

void Imports::UpdateShadows(AccountId account, const accounts::Routing* routing) {
  for (const uint64_t id : context_.account_clients.Of(account)) {
    for (Subscription* const subscription :
         AsClient(*context_.clients.at(id)).subscriptions().set()) {
      shadows_.Update(*subscription, routing);
    }
  }
  const auto found = of_services_.find(account);
  if (found == of_services_.end()) return;
  for (Subscription* const subscription : found->second) shadows_.Update(*subscription, routing);
}

void Imports::OnUnsubscribed(Subscription& subscription) {
  shadows_.Update(subscription, nullptr);
  context_.delivery->imports().replies().OnUnsubscribed(subscription);
}

void Imports::OnServiceSubscribed(Subscription& subscription) {
  if (!MayImport(*subscription.filter)) return;
  const AccountId account = subscription.filter->account();
  of_services_[account].insert(&subscription);
  shadows_.Update(subscription, context_.versions.RoutingOf(account));
}

void Imports::OnServiceUnsubscribed(Subscription& subscription) {
  if (subscription.has_dependents()) OnUnsubscribed(subscription);
  const auto found = of_services_.find(subscription.filter->account());
  if (found != of_services_.end() && found->second.erase(&subscription) > 0 &&
      found->second.empty()) {
    of_services_.erase(found);
  }
}

std::string Imports::Describe(const delivery::Recipient& client, bool detailed) {
  return DescribeClient(static_cast<const ClientSession&>(client), detailed);
}

bool Imports::AnswerAsServer(const Message& request, AccountId importer,
                             delivery::Recipient& client) {
  if (request.reply.empty() ||
      context_.accounts[request.account].name != context_.options->system_account)
    return false;
  if (request.subject == kSubscribersSubject)
    return AskAboutAccount(importer, request, AsClient(client));
  // The answer is about the client, whatever account the subject names.
  if (!subject::Matches("$SYS.REQ.USER.*.INFO", request.subject)) return false;
  AnswerUserInfo(request, AsClient(client));
  return true;
}

void Imports::Close() {
  context_.delivery->imports().replies().Close();
  latency_.Close();
  inboxes_.UnsubscribeAll();
}

}  // namespace martlet::session
