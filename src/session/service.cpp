#include "session/service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "delivery/delivery.h"
#include "session/local_interest.h"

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
  return *subscription;
}

void Service::Unsubscribe(Subscription& subscription) {
  subscriptions_.erase(&subscription);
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

void Service::Respond(AccountId account, std::string_view subject, std::string_view reply,
                      std::string_view headers, std::string_view body, bool trusted) {
  context_.delivery->Respond(Compose(account, subject, reply, headers, body), trusted);
}

Message Service::Compose(AccountId account, std::string_view subject, std::string_view reply,
                         std::string_view headers, std::string_view body) {
  payload_.assign(headers).append(body).append("\r\n");
  header_size_ = headers.empty() ? "" : std::to_string(headers.size());
  size_ = std::to_string(headers.size() + body.size());
  return {.account = account,
          .subject = subject,
          .reply = reply,
          .header_size_text = header_size_,
          .size_text = size_,
          .header_bytes = static_cast<uint32_t>(headers.size()),
          .payload = std::string_view(payload_).substr(0, payload_.size() - 2)};
}

void DoServiceWork(ShardContext& context) {
  for (Service* service : std::exchange(context.services_at_work, {})) {
    service->wants_work_ = false;
    service->Work();
  }
}

}  // namespace martlet::session
