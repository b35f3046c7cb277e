#include "session/client/client_subscriber.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/go_text.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"
#include "session/departures.h"
#include "session/lower_limit.h"
#include "subject/group_name.h"
#include "subject/move_mark.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;

// One to nine digits; anything else, also nothing, is no number.
int64_t ParseMax(std::string_view text) {
  int64_t value = -1;
  if (text.empty() || text.size() > 9) return -1;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole && text.front() != '-' ? value : -1;
}

// The limit of an UNSUB that directly follows its SUB, or 0. Between the two operations another
// shard could pick a queue member for a whole run, of which its client would discard the excess.
int64_t PeekMax(std::string_view rest, std::string_view sid) {
  for (const std::string_view part : {std::string_view("UNSUB "), sid, std::string_view(" ")}) {
    if (!rest.starts_with(part)) return 0;
    rest.remove_prefix(part.size());
  }
  const size_t end = rest.find("\r\n");
  return end == rest.npos ? 0 : std::max<int64_t>(ParseMax(rest.substr(0, end)), 0);
}

}  // namespace

ClientSubscriber::ClientSubscriber(ClientSession& client)
    : client_(client), subscriptions_(client.subscriptions()) {}

// Source: reference processSubEx, for the order of the checks.
bool ClientSubscriber::Subscribe(const proto::Op& op, std::string_view rest) {
  // What was published on other shards before this SUB must not reach it. This comes first, because
  // it may also change the client's permissions.
  client_.context().drain_inbound();
  if (client_.closing() || !MaySubscribe(op)) return false;
  const bool known = subscriptions_.Find(op.sid) != nullptr;
  if (!known && !subject::IsValidFilter(op.subject)) {
    client_.SendError("Invalid Subject");
    return false;
  }
  if (client_.wishes().verbose) client_.SendOk();
  if (known) return false;

  subscriptions_.Add(client_, op.subject, op.queue, op.sid,
                     op.queue.empty() ? 0 : PeekMax(rest, op.sid));
  return true;
}

bool ClientSubscriber::MaySubscribe(const proto::Op& op) {
  const Options& options = client_.context().settings->options;
  const auth::Permissions* allowed = client_.permissions();
  if (op.queue == "_sys_" || op.queue.starts_with(subject::kMoveGroup) ||
      !subject::IsChoosableGroup(op.queue) ||
      (allowed != nullptr && !allowed->MaySubscribe(op.subject, op.queue))) {
    const std::string subject = GoQuote(op.subject);
    const std::string queue = op.queue.empty() ? "" : GoQuote(op.queue);
    client_.SendError("Permissions Violation for Subscription to " + subject +
                      (queue.empty() ? "" : " using queue " + queue));
    ReportRefusal(client_, base::Refusal::kPermissions);
    client_.Log(LogLevel::kError, "Subscription Violation - Subject " + subject +
                                      (queue.empty() ? "" : ", Queue: " + queue) + ", SID " +
                                      std::string(op.sid));
    return false;
  }
  if (options.max_subscription_tokens > 0 &&
      subject::CountTokens(op.subject) > options.max_subscription_tokens) {
    const std::string subject = GoQuote(op.subject);
    client_.SendError("Permissions Violation for Subscription to " + subject + ", too many tokens");
    client_.Log(LogLevel::kError, "Subscription Violation Too Many Tokens - Subject " + subject +
                                      ", SID " + std::string(op.sid));
    return false;
  }
  int64_t limit = options.max_subscriptions == 0 ? -1 : options.max_subscriptions;
  if (const auth::Membership* const limits = client_.account_limits()) {
    limit = LowerLimit(limit, limits->max_subscriptions);
  }
  const bool full = limit >= 0 && static_cast<int64_t>(subscriptions_.size()) >= limit;
  if (full ||
      !client_.context().outbox.interconnect().memory().AllowsSubscription(subscriptions_.size())) {
    ReportLimitOrMemory(client_, base::Refusal::kMaxSubscriptions);
    client_.Log(LogLevel::kError, "maximum subscriptions exceeded");
    client_.SendError("maximum subscriptions exceeded");
    return false;
  }
  return true;
}

void ClientSubscriber::Unsubscribe(const proto::Op& op) {
  ShardContext& context = client_.context();
  context.drain_inbound();  // what was published before still counts and arrives

  Subscription* const subscription = subscriptions_.Find(op.sid);
  const int64_t max = op.max.empty() ? -1 : ParseMax(op.max);
  if (subscription == nullptr || (max > 0 && max == subscription->max) ||
      !context.delivery->queue_members().Unlist(*subscription, max > subscription->delivered)) {
    return FinishUnsubscribe(subscription, max);
  }
  PickFence& fence = context.delivery->pick_fence();
  const uint64_t classes = context.delivery->queue_members().ClassesOf(*subscription);
  if (fence.IsClear(classes)) {
    context.drain_inbound();  // which may end the subscription
    return FinishUnsubscribe(subscriptions_.Find(op.sid), max);
  }
  client_.Pause(Wait::kPicks);
  fence.After(classes, [&context, id = client_.id(), sid = std::string(op.sid), max] {
    const auto found = context.clients.find(id);
    if (found == context.clients.end()) return;
    ClientSession& client = AsClient(*found->second);
    ClientSubscriber(client).FinishUnsubscribe(client.subscriptions().Find(sid), max);
    client.GoOn(Wait::kPicks);
  });
}

void ClientSubscriber::FinishUnsubscribe(Subscription* subscription, int64_t max) {
  if (client_.wishes().verbose) client_.SendOk();
  if (subscription == nullptr) return;
  if (max <= 0 || max <= subscription->delivered) return subscriptions_.Remove(*subscription);
  subscription->max = max;
  if (subscription->listing() == Subscription::Listing::kChanging) {
    client_.context().delivery->queue_members().List(*subscription);
  }
  if (client_.Logs(LogLevel::kDebug)) {
    client_.Log(LogLevel::kDebug, "Deferring actual UNSUB(" +
                                      std::string(subscription->filter->text()) +
                                      "): " + std::to_string(max) + " max, " +
                                      std::to_string(subscription->delivered) + " received");
  }
}

void ClientSubscriber::Expire(Subscription& subscription) {
  if (client_.Logs(LogLevel::kDebug)) {
    client_.Log(LogLevel::kDebug, "Auto-unsubscribe limit of " + std::to_string(subscription.max) +
                                      " reached for sid '" + std::string(subscription.sid()) + "'");
  }
  subscriptions_.Remove(subscription);
}

// Source: reference processSubsOnConfigReload.
void ClientSubscriber::DropForbidden() {
  const auth::Permissions* allowed = client_.permissions();
  std::vector<Subscription*> forbidden;
  for (Subscription* subscription : subscriptions_.set()) {
    const subject::Filter& filter = *subscription->filter;
    if (allowed != nullptr && !allowed->MaySubscribe(filter.text(), filter.queue())) {
      forbidden.push_back(subscription);
    } else {
      subscription->set_checks(ChecksFor(allowed, filter.text(), filter.queue()));
      client_.context().delivery->queue_members().UpdatePermissions(*subscription);
    }
  }
  for (Subscription* subscription : forbidden) {
    const subject::Filter& filter = *subscription->filter;
    std::string text = GoQuote(filter.text());
    if (!filter.queue().empty()) text += " using queue " + GoQuote(filter.queue());
    text += " (sid " + GoQuote(subscription->sid()) + ")";
    client_.SendError("Permissions Violation for Subscription to " + text);
    client_.context().log.Write(
        LogLevel::kInfo,
        "Removed sub " + text + " for " + client_.login()->UserText() + " - not authorized");
    subscriptions_.Remove(*subscription);
  }
}

void ClientSubscriber::DropAll() {
  // Messages that were published before now reach the subscriptions first, or find them gone
  // with the same answer on every shard.
  client_.context().drain_inbound();
  client_.context().departures->Add(client_, subscriptions_.TakeAll());
}

}  // namespace martlet::session
