#include "session/interest/remote_interest.h"

#include <algorithm>
#include <string>

#include "base/check.h"
#include "delivery/accounts.h"
#include "session/interest/peer_interest.h"
#include "subject/group_name.h"
#include "subject/subject.h"

namespace martlet::session {

using subject::AccountId;
using subject::Filter;

RemoteInterest::~RemoteInterest() {
  if (leaving_ != nullptr) return;
  RemoveIf([](const Filter&) { return true; });
}

bool RemoteInterest::Add(AccountId account, std::string_view subject, std::string_view queue,
                         uint32_t weight, const leaf::ImportDepths* depths) {
  Set& set = SetOf(queue);
  const auto known = set.find(Key{account, subject, queue});
  if (known != set.end()) {
    InterestSum& sum = sums_[account];
    Filter& filter = **known;
    sum.Remove(subject, queue, filter.weight());
    sum.Add(subject, queue, weight);
    filter.set_weight(weight);
    Announce(filter, depths);
    doubtful_.erase(&filter);
    return false;
  }
  const Filter& filter = Insert({account, subject, queue}, weight);
  context_.outbox.TellStreams(account, subject);
  Announce(filter, depths);
  return true;
}

void RemoteInterest::Announce(const Filter& filter, const leaf::ImportDepths* depths) {
  if (depths != nullptr && depths->IsImported()) {
    depths_[&filter] = *depths;
  } else if (!depths_.empty()) {
    depths_.erase(&filter);
  }
  AnnouncePeerInterest(context_, filter, depths);
}

bool RemoteInterest::SetDepths(AccountId account, std::string_view subject, std::string_view queue,
                               const leaf::ImportDepths& depths) {
  if (const uint32_t weight = depths.Total()) return Add(account, subject, queue, weight, &depths);
  Remove(account, subject, queue);
  return false;
}

leaf::ImportDepths RemoteInterest::DepthsOf(AccountId account, std::string_view subject,
                                            std::string_view queue) {
  Set& set = SetOf(queue);
  const auto known = set.find(Key{account, subject, queue});
  if (known == set.end()) return {};
  const auto found = depths_.find(*known);
  return found != depths_.end() ? found->second : leaf::ImportDepths::At(0, (*known)->weight());
}

Filter& RemoteInterest::Insert(const Key& key, uint32_t weight) {
  sums_[key.account].Add(key.subject, key.queue, weight);
  Filter& filter = context_.index.AddRemote(context_.shard, key.account, key.subject, key.queue,
                                            remote_, weight);
  SetOf(key.queue).insert(&filter);
  if (base::Counter* const count = Count()) count->Add();
  return filter;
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

uint32_t RemoteInterest::WeightOf(AccountId account, std::string_view subject,
                                  std::string_view queue) {
  Set& set = SetOf(queue);
  const auto known = set.find(Key{account, subject, queue});
  return known == set.end() ? 0 : (*known)->weight();
}

base::Counter* RemoteInterest::Count() const {
  if (leaf_ == nullptr || leaf_->holder == leaf::Holder::kRoutedLink)
    return &context_.stats.remote_subscriptions;
  if (leaf_->gateway != nullptr) {
    const bool is_announced = leaf_->link_key == 0 && leaf_->origin_id == 0;
    return is_announced ? &context_.stats.gateway_subscriptions : nullptr;
  }
  return leaf_->import == nullptr ? &context_.stats.leaf_subscriptions : nullptr;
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
  if (base::Counter* const count = Count()) count->Subtract();
  filter.set_weight(0);
  Announce(filter, nullptr);
  if (context_.outbox.interconnect().stream_shards() == 0)
    return context_.index.RemoveRemote(context_.shard, filter);
  const AccountId account = filter.account();
  const std::string text(filter.text());
  context_.index.RemoveRemote(context_.shard, filter);
  context_.outbox.TellStreams(account, text);
}

size_t RemoteInterest::RemoveDoubtful(AccountId account) {
  return RemoveIf([this, account](const Filter& filter) {
    return filter.account() == account && doubtful_.contains(&filter);
  });
}

void RemoteInterest::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  const auto write = [&](const Key& key, uint32_t weight) {
    out.Number(key.account);
    out.Text(key.subject);
    out.Text(key.queue);
    out.Number(weight);
  };
  // As the peer is going to announce them to such a binary; see GroupAnnouncer.
  absl::flat_hash_map<Key, uint32_t, Hash, Equal> together;
  ForEach([&](const Filter& filter) {
    if (context_.exports_groups_apart || !filter.queued())
      return write(KeyOf(&filter), filter.weight());
    uint32_t& sum =
        together[Key{filter.account(), filter.text(), subject::ChosenGroup(filter.queue())}];
    sum = std::min(sum + filter.weight(), kWeightMax);
  });
  for (const auto& [key, weight] : together) write(key, weight);
}

void RemoteInterest::Import(handover::Reader& in) {
  for (handover::Reader filters = in.Group(); filters.more();) {
    const Key key = {context_.accounts.Read(filters), filters.Text(), filters.Text()};
    const auto weight = static_cast<uint32_t>(filters.Number(key.queue.empty() ? 1 : kWeightMax));
    if (weight == 0 || !subject::IsValidFilter(key.subject) ||
        WeightOf(key.account, key.subject, key.queue) != 0) {
      return filters.Fail("a filter of another server is invalid");
    }
    Insert(key, weight);
  }
}

}  // namespace martlet::session
