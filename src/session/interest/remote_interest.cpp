#include "session/interest/remote_interest.h"

#include <string>

#include "base/check.h"
#include "delivery/accounts.h"

namespace martlet::session {

using subject::AccountId;
using subject::Filter;

RemoteInterest::~RemoteInterest() {
  if (leaving_ != nullptr) return;
  RemoveIf([](const Filter&) { return true; });
}

bool RemoteInterest::Add(AccountId account, std::string_view subject, std::string_view queue,
                         uint32_t weight) {
  if (queue.empty()) weight = 1;
  Set& set = SetOf(queue);
  const auto known = set.find(Key{account, subject, queue});
  InterestSum& sum = sums_[account];
  if (known != set.end()) {
    Filter& filter = **known;
    sum.Remove(subject, queue, filter.weight());
    sum.Add(subject, queue, weight);
    filter.set_weight(weight);
    doubtful_.erase(&filter);
    return false;
  }
  sum.Add(subject, queue, weight);
  set.insert(&index_.AddRemote(shard_, account, subject, queue, route_, weight));
  outbox_.TellStreams(account, subject);
  return true;
}

bool RemoteInterest::Remove(AccountId account, std::string_view subject, std::string_view queue) {
  Set& set = SetOf(queue);
  const auto known = set.find(Key{account, subject, queue});
  if (known == set.end()) return false;
  Filter& filter = **known;
  set.erase(known);
  Drop(filter);
  return true;
}

// It is in the table no more; with it goes its text.
void RemoteInterest::Drop(Filter& filter) {
  const auto sum = sums_.find(filter.account());
  sum->second.Remove(filter.text(), filter.queue(), filter.weight());
  if (sum->second.filters() == 0) sums_.erase(sum);
  doubtful_.erase(&filter);
  Withdraw(filter);
}

// The text is copied first, because the filter may not outlive its removal.
void RemoteInterest::Withdraw(Filter& filter) {
  if (outbox_.interconnect().stream_shards() == 0) return index_.RemoveRemote(shard_, filter);
  const AccountId account = filter.account();
  const std::string text(filter.text());
  index_.RemoveRemote(shard_, filter);
  outbox_.TellStreams(account, text);
}

size_t RemoteInterest::RemoveDoubtful(AccountId account) {
  return RemoveIf([this, account](const Filter& filter) {
    return filter.account() == account && doubtful_.contains(&filter);
  });
}

size_t RemoteInterest::Clear(AccountId account) {
  return RemoveIf([account](const Filter& filter) { return filter.account() == account; });
}

}  // namespace martlet::session
