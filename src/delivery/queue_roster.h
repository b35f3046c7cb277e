// What other shards know about one shard's members of a queue group.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "accounts/link.h"
#include "auth/directory.h"
#include "base/linked_list.h"
#include "delivery/receive_checks.h"
#include "subject/reclaim.h"

namespace martlet::delivery {

/// The conditions of a member that does not take every message: an auto-unsubscribe limit,
/// permissions, or a stream import.
///
/// Who writes: the member's shard; any shard takes credit.
/// Lifetime:   it and its rules are retired through the index's reclaimer.
struct MemberConditions {
  struct Rules {
    ReceiveChecks checks;
    auth::UserPointer user;
    accounts::LinkPointer import;  // null: the member is no shadow

    bool Permit(const Message& message, std::string_view queue) const;
  };

  ~MemberConditions() { delete rules.load(std::memory_order_relaxed); }

  /// Reserves one message of the limit. Relaxed: the count guards no other data.
  bool TakeCredit() {
    int64_t left = counted->credit.load(std::memory_order_relaxed);
    while (left > 0) {
      if (counted->credit.compare_exchange_weak(left, left - 1, std::memory_order_relaxed))
        return true;
    }
    return false;
  }

  uint32_t id = 0;                     // names the member in a reserved pick; 0: it has no limit
  uint32_t position = 0;               // in its roster; for its own shard only
  std::atomic<int64_t> credit{0};      // messages that are neither delivered nor reserved
  std::atomic<Rules*> rules{nullptr};  // replaced by a reload (release)
  MemberConditions* counted = this;    // whose credit it uses: a shadow uses that of its owner
};

/// Lets a publisher's shard decide whether a pick will be taken, before it sends it. A pick that
/// came back would arrive behind the publisher's later messages.
///
/// Who writes: the shard of the members, with release.
/// Who reads:  every shard, with acquire and without waiting. A member that stays is never missed:
///             Erase moves the last entry down before it shrinks the table, and readers go down.
/// Lifetime:   while the filter has members on the shard; then it is retired.
class QueueRoster : public base::ListNode {
 public:
  enum class Search : uint8_t {
    kUnlimited,   // members without a limit, which take a whole run
    kReserve,     // also those with a limit, of which one message is reserved
    kLastResort,  // also those whose limit is changing, which may return the pick
  };

  ~QueueRoster() { delete table_.load(std::memory_order_relaxed); }

  /// Nothing if no member takes the message; else the id of the member for which it was reserved,
  /// or 0. `draw` is a random number that spreads reservations over the members.
  std::optional<uint32_t> Find(const Message& message, std::string_view queue, Search search,
                               uint32_t draw) const;
  /// Whether some member would take a message that it is permitted to receive.
  bool IsOpen() const;
  /// Whether some member's permissions exclude the message.
  bool Refuses(const Message& message, std::string_view queue) const;
  bool has_unconditional() const { return unconditional_.load(std::memory_order_acquire) != 0; }
  /// The quick test before Find(): whether some member takes the message without any check.
  bool TakesAny(const Message& message) const {
    return has_unconditional() || (message.shown_subject.empty() && !message.is_private &&
                                   open_to_core_.load(std::memory_order_acquire) != 0);
  }

  // For the shard of the members. Null stands for a member without conditions.
  void Insert(MemberConditions* member, subject::Reclaimer& reclaimer, unsigned shard);
  void Erase(MemberConditions* member);
  /// Takes over `rules`, and returns the old ones for retirement.
  MemberConditions::Rules* ReplaceRules(MemberConditions& member, MemberConditions::Rules* rules);
  /// Enclose the time in which a member is erased only to be inserted with a new limit.
  void BeginChange() { changes_begun_.fetch_add(1, std::memory_order_release); }
  void EndChange() { changes_ended_.fetch_add(1, std::memory_order_release); }

 private:
  using Table = std::vector<std::atomic<MemberConditions*>>;

  template <class Takes>
  bool Any(uint32_t draw, bool or_changing, Takes takes) const;

  std::atomic<uint32_t> unconditional_{0};
  std::atomic<uint32_t> open_to_core_{0};  // in the table only for consumers' or private messages
  std::atomic<uint32_t> size_{0};
  std::atomic<Table*> table_{nullptr};
  std::atomic<uint32_t> changes_begun_{0};
  std::atomic<uint32_t> changes_ended_{0};
};

}  // namespace martlet::delivery
