#include "session/login/auth_callouts.h"

#include <charconv>
#include <utility>

#include "auth/callout_rules.h"
#include "auth/nkey.h"
#include "session/client/client_session.h"
#include "session/login/jwt_login.h"

namespace martlet::session {

bool AuthCallouts::IsFull(AccountId account) const {
  return account < waiting_.size() && waiting_[account] >= kWaitingMax;
}

void AuthCallouts::Ask(AccountId account, uint64_t client, std::string headers, std::string body) {
  if (account >= waiting_.size()) waiting_.resize(account + size_t{1});
  ++waiting_[account];
  requests_[client] = {.account = account, .headers = std::move(headers), .body = std::move(body)};
  due_.push_back(client);
  WantWork();
}

void AuthCallouts::Forget(uint64_t client) {
  const auto found = requests_.find(client);
  if (found == requests_.end()) return;
  if (found->second.subscription != nullptr) Unsubscribe(*found->second.subscription);
  --waiting_[found->second.account];
  requests_.erase(found);
}

void AuthCallouts::Send(uint64_t client, Request& request) {
  const std::string reply = std::string(auth::kCalloutInbox) + auth::NewNuid();
  request.subscription = &Subscribe(request.account, reply, std::to_string(client));
  Publish(request.account, auth::kCalloutSubject, reply, std::exchange(request.headers, {}),
          std::exchange(request.body, {}));
}

void AuthCallouts::OnMessage(const Subscription& subscription, const Message& message,
                             const delivery::Source&) {
  const std::string_view sid = subscription.sid();
  uint64_t client = 0;
  std::from_chars(sid.data(), sid.data() + sid.size(), client);
  const auto found = requests_.find(client);
  if (found == requests_.end() || std::exchange(found->second.is_answered, true)) return;
  std::string_view body = message.payload_line(0).substr(message.header_bytes);
  body.remove_suffix(2);
  found->second.body = body;
  due_.push_back(client);
  WantWork();
}

void AuthCallouts::Work() {
  for (const uint64_t id : std::exchange(due_, {})) {
    const auto found = requests_.find(id);
    if (found == requests_.end()) continue;
    Request& request = found->second;
    if (request.subscription == nullptr) {
      Send(id, request);
    } else if (request.is_answered) {
      const std::string body = std::move(request.body);
      Forget(id);
      // A login that ends takes its request along, so the client is still there.
      ClientSession& client = AsClient(*context_.clients.find(id)->second);
      if (!client.closing()) client.login()->jwt()->OnResponse(body);
    }
  }
}

}  // namespace martlet::session
