#include "jetstream/link_turns.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace martlet::jetstream {

bool LinkTurns::Admit(const std::shared_ptr<LinkSender>& sender, AccountId account,
                      std::string_view subject, int64_t bytes, bool is_ahead) {
  const LinkLoad load = interest_.LoadOf(account, subject);
  if (load.link == 0 || (!is_ahead && !load.is_full && !queues_.contains(load.link))) return true;
  std::erase_if(sender->places, [&](const auto& one) { return !queues_.contains(one.first); });
  LinkSender::Place& place = sender->places[load.link];
  if (place.credit > 0 && !is_ahead) {
    place.credit -= bytes;
    return true;
  }
  if (!std::exchange(place.is_queued, true))
    queues_[load.link].waiters.push_back({sender, bytes, account, std::string(subject)});
  if (!timer_.armed()) timers_.Arm(timer_, 1);
  return false;
}

void LinkTurns::OnTimer() {
  for (auto at = queues_.begin(); at != queues_.end();)
    at = Serve(at->first, at->second) ? std::next(at) : queues_.erase(at);
  if (!queues_.empty()) timers_.Arm(timer_, 1);
}

bool LinkTurns::Serve(uint64_t link, Queue& queue) {
  LinkLoad load;
  for (;;) {
    const Waiter& first = queue.waiters.empty() ? queue.last : queue.waiters.front();
    load = interest_.LoadOf(first.account, first.subject);
    if (load.link == link) break;
    if (queue.waiters.empty()) return false;
    WakeFirst(link, queue, 0);
  }
  if (load.is_full) {
    queue.rate = std::max(kRateMin, queue.rate - queue.rate / 4);
    return true;
  }
  const bool goes_on = queue.rate < kRateMax;
  const int64_t share = queue.rate / std::max<int64_t>(std::ssize(queue.waiters), 1);
  queue.balance = std::min<int64_t>(queue.balance, 0) + queue.rate;
  while (!queue.waiters.empty() && (queue.balance > 0 || !goes_on)) {
    const int64_t credit = std::max({kCreditMin, share, queue.waiters.front().bytes});
    queue.balance -= credit;
    WakeFirst(link, queue, credit);
  }
  queue.rate += queue.rate / 4;
  return goes_on;
}

void LinkTurns::WakeFirst(uint64_t link, Queue& queue, int64_t credit) {
  queue.last = std::move(queue.waiters.front());
  queue.waiters.pop_front();
  if (const std::shared_ptr<LinkSender> sender = queue.last.sender.lock()) {
    sender->places[link] = {.credit = credit};
    sender->timers.Arm(sender->wake, 1);
  }
}

}  // namespace martlet::jetstream
