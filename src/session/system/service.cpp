#include "session/system/service.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "base/check.h"
#include "delivery/delivery.h"
#include "delivery/leaf_peer.h"
#include "session/interest/imports.h"
#include "session/interest/local_interest.h"

namespace martlet::session {

Service::Service(ShardContext& context) : context_(context), recipient_(context, *this) {}

Service::~Service() {
  DCHECK(subscriptions_.empty());
  std::erase(context_.services_at_work, this);
}

Subscription& Service::Subscribe(AccountId account, std::string_view subject,
                                 std::string_view sid) {
  return Add(account, subject, {}, sid);
}

Subscription& Service::SubscribePrivately(AccountId account, std::string_view subject) {
  return Add(account, subject, kPrivateGroup, "1");
}

Subscription& Service::Add(AccountId account, std::string_view subject, std::string_view queue,
                           std::string_view sid) {
  Subscription* const subscription = Subscription::Create(recipient_, sid);
  subscriptions_.insert(subscription);
  context_.index.Add(context_.shard, account, subject, queue, *subscription);
  context_.delivery->queue_members().List(*subscription);
  context_.interest->OnAdded(*subscription->filter);
  if (context_.imports != nullptr) context_.imports->OnServiceSubscribed(*subscription);
  return *subscription;
}

void Service::Unsubscribe(Subscription& subscription) {
  subscriptions_.erase(&subscription);
  if (context_.imports != nullptr) context_.imports->OnServiceUnsubscribed(subscription);
  context_.delivery->queue_members().Remove(subscription);
  context_.interest->OnRemoved(context_.index.RemoveAndPin(context_.shard, subscription));
  Subscription::Destroy(&subscription);
}

void Service::UnsubscribeAll() {
  for (Subscription* const one : std::exchange(subscriptions_, {})) Unsubscribe(*one);
}

void Service::WantWork() {
  if (std::exchange(wants_work_, true)) return;
  context_.services_at_work.push_back(this);
}

bool Service::Publish(AccountId account, std::string_view subject, std::string_view reply,
                      std::string_view headers, std::string_view body,
                      std::string_view shown_subject) {
  Message message = Compose(account, subject, reply, headers, body);
  message.shown_subject = shown_subject;
  return context_.delivery->Publish(message, nullptr);
}

bool Service::PublishOnce(AccountId account, std::string_view subject, std::string_view reply,
                          std::string_view headers, std::string_view body) {
  return context_.delivery->Publish(Compose(account, subject, reply, headers, body), nullptr,
                                    context_.cache.MatchOnce(account, subject));
}

bool Service::PublishToOtherCluster(AccountId account, std::string_view subject,
                                    std::string_view reply, std::string_view body) {
  const subject::Filter* picked = nullptr;
  uint32_t seen = 0;
  for (const subject::MatchResult::Group& group : context_.cache.Match(account, subject).groups) {
    for (const subject::Filter* const filter : group.leaves) {
      const bool is_of_gateway = delivery::PeerOf(*filter).gateway != nullptr;
      if (is_of_gateway && context_.random.Below(++seen) == 0) picked = filter;
    }
  }
  if (picked == nullptr) return false;
  context_.delivery->peers().AddTarget(picked->route(), picked->queue());
  context_.delivery->peers().SendToTargets(
      Compose(account, subject, reply, {}, body),
      {.client = nullptr, .id = 0, .shard = context_.shard, .origin = Origin::kServer});
  return true;
}

void Service::Respond(AccountId account, std::string_view subject, std::string_view reply,
                      std::string_view headers, std::string_view body, bool trusted) {
  context_.delivery->Respond(Compose(account, subject, reply, headers, body), trusted);
}

Message Service::Compose(AccountId account, std::string_view subject, std::string_view reply,
                         std::string_view headers, std::string_view body) {
  const auto digits = [](std::array<char, 20>& text, size_t number) {
    return std::string_view(text.data(), std::to_chars(text.begin(), text.end(), number).ptr);
  };
  const size_t bytes = headers.size() + body.size();
  if (payload_.size() < bytes + 2) payload_.resize(bytes + 2);
  char* const end = std::copy(body.begin(), body.end(),
                              std::copy(headers.begin(), headers.end(), payload_.data()));
  end[0] = '\r';
  end[1] = '\n';
  return {.account = account,
          .subject = subject,
          .reply = reply,
          .header_size_text =
              headers.empty() ? std::string_view() : digits(header_size_, headers.size()),
          .size_text = digits(size_, bytes),
          .header_bytes = static_cast<uint32_t>(headers.size()),
          .payload = {payload_.data(), bytes}};
}

void DoServiceWork(ShardContext& context) {
  for (Service* service : std::exchange(context.services_at_work, {})) {
    service->wants_work_ = false;
    service->Work();
  }
}

}  // namespace martlet::session
