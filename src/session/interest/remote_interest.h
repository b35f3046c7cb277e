// The interest of the server behind one route or link.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "base/hash.h"
#include "base/spread_set.h"
#include "delivery/accounts.h"
#include "delivery/leaf_peer.h"
#include "session/interest/interest_sum.h"
#include "session/shard_context.h"
#include "session/vocabulary.h"
#include "subject/subject_index.h"

namespace martlet::session {

/// The interest that came by one route or link, as filters in the index. Stream shards, and those
/// that pass it on, are notified of every change, ahead of the next message.
///
/// Ownership:  owned by the route's session, which clears it before destruction.
/// Thread:     its shard's, always.
/// Memory:     for each filter the index's node and 9 to 18 bytes here; as much again while it is
///             in doubt.
/// Source:     docs/internals/spec/route-protocol.md section 4; reference processRemoteSub,
///             processRemoteUnsub.
class RemoteInterest {
 public:
  /// Of a route's filter. A draw adds up weights in 32 bits; this leaves room for 4,000 filters of
  /// one group at the limit.
  static constexpr uint32_t kWeightMax = 1U << 20U;

  /// All its filters are indexed under the number `route`. `leaf` is null for the clients of a
  /// peer.
  RemoteInterest(ShardContext& context, subject::RouteKey route, LeafPeerPointer leaf = nullptr)
      : context_(context), leaf_(std::move(leaf)), remote_{.route = route, .leaf = leaf_.get()} {}
  ~RemoteInterest();
  RemoteInterest(const RemoteInterest&) = delete;
  RemoteInterest& operator=(const RemoteInterest&) = delete;

  /// `subject` is valid. Returns false for a repeated announcement, which only sets the weight.
  bool Add(subject::AccountId account, std::string_view subject, std::string_view queue,
           uint32_t weight, const leaf::ImportDepths* depths = nullptr);
  /// For a link: Add() or Remove(), as the total says. Returns whether the filter is new.
  bool SetDepths(subject::AccountId account, std::string_view subject, std::string_view queue,
                 const leaf::ImportDepths& depths);
  leaf::ImportDepths DepthsOf(subject::AccountId account, std::string_view subject,
                              std::string_view queue);
  /// False when it is not there.
  bool Remove(subject::AccountId account, std::string_view subject, std::string_view queue);
  /// 0: it is not there.
  uint32_t WeightOf(subject::AccountId account, std::string_view subject, std::string_view queue);
  /// See subject::Filter::rank(). Before the first filter.
  void set_rank(uint32_t rank) { remote_.rank = rank; }
  subject::RouteKey key() const { return remote_.route; }
  const LeafPeer* leaf() const { return leaf_.get(); }
  template <class Each>
  void ForEach(Each&& each) const {
    for (const Set* set : {&groups_, &plain_}) {
      for (const subject::Filter* filter : *set) each(*filter);
    }
  }
  /// Removes filters while `more()` says so, and returns whether all are gone. After the first call
  /// only this and size() may be called. Queue groups go first: as long as they are in the index, a
  /// message may choose this server.
  template <class More>
  bool Withdraw(More&& more) {
    for (;;) {
      if (leaving_ == nullptr || next_ == leaving_->end()) {
        if (leaving_ == &plain_) return true;
        leaving_ = leaving_ == nullptr ? &groups_ : &plain_;
        next_ = leaving_->begin();
        continue;
      }
      if (!more()) return false;
      Withdraw(**next_++);  // stays in the table, which is not searched any more
      ++withdrawn_;
    }
  }
  /// Removes the filters for which `gone(filter)` is true; returns their number.
  template <class Gone>
  size_t RemoveIf(Gone&& gone) {
    size_t count = 0;
    for (Set* set : {&groups_, &plain_}) {
      for (auto it = set->begin(); it != set->end();) {
        subject::Filter& filter = **it;
        if (!gone(filter)) {
          ++it;
          continue;
        }
        set->erase(it++);  // before the filter goes: its text is the key
        Drop(filter);
        ++count;
      }
    }
    return count;
  }

  size_t size() const { return groups_.size() + plain_.size() - withdrawn_; }
  /// The sum of one account's interest.
  InterestSum sum(AccountId account) const {
    const auto found = sums_.find(account);
    return found == sums_.end() ? InterestSum() : found->second;
  }
  /// Covers every account that has any interest.
  const std::map<AccountId, InterestSum>& sums() const { return sums_; }

  /// A replay is about to begin. Any filter that it does not repeat was wrong.
  void Doubt() {
    for (const Set* set : {&groups_, &plain_}) {
      for (const subject::Filter* filter : *set) doubtful_.insert(filter);
    }
  }
  /// Ends the replay for an account; returns the number of wrong filters removed.
  size_t RemoveDoubtful(subject::AccountId account);

  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// Notifies nobody: links and streams begin later, and then look at the index.
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  struct Key {
    subject::AccountId account;
    std::string_view subject;
    std::string_view queue;
    friend bool operator==(const Key&, const Key&) = default;
  };
  static Key KeyOf(const subject::Filter* filter) {
    return {filter->account(), filter->text(), filter->queue()};
  }
  static const Key& KeyOf(const Key& key) { return key; }
  struct Hash {
    using is_transparent = void;
    template <class Of>
    size_t operator()(const Of& of) const {
      const Key key = KeyOf(of);
      return base::TableHash(key.subject, key.account) ^
             (key.queue.empty() ? 0 : base::TableHash(key.queue, 1));
    }
  };
  struct Equal {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return KeyOf(a) == KeyOf(b);
    }
  };

  using Set = base::SpreadSet<subject::Filter*, Hash, Equal>;
  Set& SetOf(std::string_view queue) { return queue.empty() ? plain_ : groups_; }
  subject::Filter& Insert(const Key& key, uint32_t weight);
  void Announce(const subject::Filter& filter, const leaf::ImportDepths* depths);
  void Drop(subject::Filter& filter);
  /// Null: its filters are not counted.
  base::Counter* Count() const;
  void Withdraw(subject::Filter& filter);

  ShardContext& context_;
  const LeafPeerPointer leaf_;
  subject::Remote remote_;
  Set groups_;
  Set plain_;
  std::map<AccountId, InterestSum> sums_;
  absl::flat_hash_set<const subject::Filter*> doubtful_;
  // Of the filters that have passed imports. After an upgrade, their next change brings them back.
  absl::flat_hash_map<const subject::Filter*, leaf::ImportDepths> depths_;

  // Once Withdraw() was called.
  Set* leaving_ = nullptr;
  Set::Iterator next_;
  size_t withdrawn_ = 0;
};

}  // namespace martlet::session
