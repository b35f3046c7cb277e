// Delivers to the subscriptions of this shard.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/origin.h"
#include "delivery/shard_core.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

/// The message as the owner of a shadow gets it. Its subject may lie in `buffer`.
Message AsImported(const Subscription::Shadow& shadow, const Message& message, std::string& buffer);

/// Writes a message or a run to its recipients, and slows the publisher down if they fall behind.
///
/// Ownership:  a part of Delivery.
/// Thread:     its shard's.
class LocalFanout {
 public:
  explicit LocalFanout(ShardCore& core) : core_(core) {}

  /// One form of a message, written once for all subscriptions that get the same bytes.
  class Shared;

  /// To the plain subscriptions of this shard. Returns whether any took it.
  bool DeliverPlain(const subject::MatchResult& match, const Message& message,
                    const Source& source);
  /// The same for plain filters, of which some may have no members here.
  [[gnu::always_inline]] bool DeliverPlain(std::span<const subject::Filter* const> filters,
                                           const Message& message, const Source& source) {
    bool delivered = false;
    for (const subject::Filter* const filter : filters) {
      const subject::LocalList* const list = filter->list(core_.shard);
      if (list == nullptr || list->size() == 0) continue;
      ++core_.delivery_steps;
      delivered |= DeliverToList(*list, message, source);
    }
    return delivered;
  }
  /// Returns false if the subscription does not take it.
  bool DeliverTo(Subscription& subscription, const Message& message, const Source& source,
                 const Shared* shared = nullptr);
  /// See Delivery.
  void AnswerNoResponders(const Message& message, Recipient& publisher);
  /// Ends the subscriptions that have reached their maximum. This invalidates matches.
  void ExpireSubscriptions() {
    if (!expired_.empty()) [[unlikely]]
      Expire();
  }
  /// Pauses a publisher of this shard for a subscriber of another one.
  void OnStall(const StallRecord& record);
  /// False if a connection has several of the subscriptions, so that a run would reorder its
  /// messages.
  bool RunGoesInOneToPlain(const subject::MatchResult& match);
  /// For Recipient::TakeMark().
  uint64_t NextMark() { return ++marks_; }
  /// Checks closing, the maximum, echo and permissions.
  static bool Takes(const Subscription& subscription, const Message& message, const Source& source);
  /// Whether something could become due in the midst of the run: the end of the subscription, a
  /// stall of the publisher, the end of a client that does not read.
  bool MayReachLimit(const Subscription& subscription, const Message& run) const;
  /// Pauses the publisher if `pending` bytes for this receiver are too many.
  void Pace(const Recipient& receiver, size_t pending, const Source& source);

 private:
  [[gnu::always_inline]] bool DeliverToList(const subject::LocalList& list, const Message& message,
                                            const Source& source) {
    if (list.active_since() > source.as_of) return false;
    const auto members = list.members();
    return members.size() == 1 ? DeliverTo(AsSubscription(members.front()), message, source)
                               : DeliverToLocal(members, message, source);
  }
  bool DeliverToLocal(std::span<subject::Subscriber* const> local, const Message& message,
                      const Source& source);
  [[gnu::noinline]] bool DeliverImported(const Subscription::Shadow& shadow, const Message& message,
                                         const Source& source, const Shared* shared);
  [[gnu::noinline]] bool DeliverAsMqtt(Subscription& subscription, const Message& message,
                                       const Source& source);
  [[gnu::cold, gnu::noinline]] bool DeliverWithheld(Subscription& subscription,
                                                    const Message& answers, const Source& source);
  bool DeliverOneByOne(Subscription& subscription, const Message& run, const Source& source);
  void Expire();
  void PaceInline(const Recipient& receiver, size_t pending, const Source& source);
  void KeepToPace(const Recipient& client, const Source& source);
  void StallSource(const Source& source, uint32_t milliseconds, bool for_each_mib);

  ShardCore& core_;
  std::vector<Subscription*> expired_;  // reached their maximum in this delivery
  std::string renamed_;                 // the subject of an imported message
  uint64_t marks_ = 0;                  // the last one
  uint64_t stalled_publisher_ = 0;      // the publisher last paused, and when
  uint64_t stalled_at_ms_ = 0;
};

}  // namespace martlet::delivery
