#include "session/client/client_subscriptions.h"

#include <string>
#include <utility>

#include "base/check.h"
#include "session/client/client_session.h"
#include "session/interest/imports.h"
#include "session/interest/local_interest.h"

namespace martlet::session {

ClientSubscriptions::~ClientSubscriptions() { DCHECK(set_.empty()); }

Subscription* ClientSubscriptions::Find(std::string_view sid) const {
  const auto found = set_.find(sid);
  return found == set_.end() ? nullptr : *found;
}

void ClientSubscriptions::Add(ClientSession& client, std::string_view subject,
                              std::string_view queue, std::string_view sid, int64_t max,
                              int64_t delivered) {
  ShardContext& context = client.context();
  Subscription* subscription = Subscription::Create(client, sid);
  subscription->max = max;
  subscription->delivered = delivered;
  set_.insert(subscription);
  ++changes_;
  subscription->set_checks(ChecksFor(client.permissions(), subject, queue));
  context.index.Add(context.shard, client.account(), subject, queue, *subscription);
  if (subscription->filter->members(context.shard) >= Interconnect::kCrowd) {
    context.outbox.interconnect().MarkCrowded(context.shard);
  }
  context.delivery->queue_members().List(*subscription);
  context.interest->OnAdded(*subscription->filter);
  if (const accounts::Routing* routing = context.versions.RoutingOf(client.account())) {
    context.imports->OnClientSubscribed(*subscription, *routing);
  }
  context.stats.subscriptions.Add();
  context.stats.subscriptions_made.Add();
}

void ClientSubscriptions::Remove(Subscription& subscription) {
  set_.erase(set_.find(&subscription));
  ++changes_;
  Withdraw(AsClient(subscription.client()).context(), subscription);
}

ClientSubscriptions::Set ClientSubscriptions::TakeAll() {
  ++changes_;
  return std::exchange(set_, {});
}

void ClientSubscriptions::Withdraw(ShardContext& context, Subscription& subscription) {
  const delivery::Recipient& client = subscription.client();
  if (client.Logs(base::LogLevel::kTrace)) {
    client.Log(base::LogLevel::kTrace, "<-> [DELSUB " + std::string(subscription.sid()) + "]");
  }
  if (subscription.has_dependents()) context.imports->OnUnsubscribed(subscription);
  context.delivery->queue_members().Remove(subscription);
  context.interest->OnRemoved(context.index.RemoveAndPin(context.shard, subscription));
  context.stats.subscriptions.Subtract();
  Subscription::Destroy(&subscription);
}

}  // namespace martlet::session
