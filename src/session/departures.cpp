#include "session/departures.h"

#include <algorithm>
#include <utility>

#include "session/client/client_session.h"
#include "session/interest/local_interest.h"

namespace martlet::session {

void Departures::Abandon() {
  for (Departure& left : std::exchange(departures_, {})) {
    while (left.next != left.subscriptions.end()) Subscription::Destroy(*left.next++);
  }
  interests_.clear();
}

void Departures::Add(const ClientSession& client, ClientSubscriptions::Set subscriptions) {
  if (subscriptions.empty()) return;
  if (!client.closing()) {
    for (Subscription* subscription : subscriptions) subscription->UseUp();
  }
  departures_.push_back({&client, std::move(subscriptions), {}});
  Departure& departure = departures_.back();
  departure.next = departure.subscriptions.begin();
  if (Withdraw(departure, context_.Steps() + ShardContext::kShareSteps)) departures_.pop_back();
}

void Departures::Add(std::unique_ptr<RemoteInterest> interest, uint64_t steps_max) {
  if (Withdraw(*interest, steps_max)) return;
  interests_.push_back(std::move(interest));
}

bool Departures::Continue() {
  const uint64_t steps_max = context_.Steps() + ShardContext::kShareSteps;
  while (!departures_.empty() && Withdraw(departures_.front(), steps_max)) departures_.pop_front();
  while (!interests_.empty() && Withdraw(*interests_.front(), steps_max)) interests_.pop_front();
  PickFence& fence = context_.delivery->pick_fence();
  if (fence.is_due()) fence.Continue(context_.drain_inbound);
  return !empty();
}

bool Departures::Withdraw(RemoteInterest& interest, uint64_t steps_max) {
  return interest.Withdraw([&] { return context_.Steps() < steps_max; });
}

/// True when none is left.
bool Departures::Withdraw(Departure& departure, uint64_t steps_max) {
  context_.interest->Hold();
  while (departure.next != departure.subscriptions.end() && context_.Steps() < steps_max) {
    ClientSubscriptions::Withdraw(context_, **departure.next++);
  }
  context_.interest->Release();
  return departure.next == departure.subscriptions.end();
}

bool Departures::Has(const Session& client) const {
  return std::any_of(departures_.begin(), departures_.end(),
                     [&](const Departure& departure) { return departure.client == &client; });
}

}  // namespace martlet::session
