// Do both sides of a route hold the same interest?
#pragma once

#include <cstdint>
#include <utility>

#include <absl/container/flat_hash_set.h>

#include "base/hash.h"
#include "delivery/accounts.h"
#include "proto/route_info.h"
#include "session/interest/interest_sum.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Between Martlets, each side periodically sends the sum of all interest that it has announced,
/// and the other side compares it with its own.
///
/// A check travels in the same stream as the interest, so it is exact: all earlier announcements
/// have arrived, and no later ones. A difference should be impossible, so it is logged as an error
/// and counted, and all interest is sent again.
///
/// This decides; RouteInterest performs. Pure: milliseconds of any clock come with each call.
class InterestAudit {
 public:
  static constexpr uint64_t kPeriodMs = 10'000;

  // The peer compares.

  /// The peer requests a replay of all interest.
  void WantReplay() { wanted_ = true; }
  bool wants_replay() const { return wanted_; }
  /// Not more often than once in a period.
  bool MayReplay(uint64_t now_ms) const { return now_ms >= next_ms_; }
  void BeginReplay(uint64_t now_ms) {
    wanted_ = false;
    replaying_ = true;
    next_ms_ = now_ms + kPeriodMs;
  }
  /// All interest has been sent. Returns whether that was a replay.
  bool EndReplay() { return std::exchange(replaying_, false); }

  // We compare.

  /// Whether to ask the peer for a replay: true if its sum differs twice in a row. A single
  /// difference may be due to a permission change that the peer has not seen yet.
  bool IsWrong(subject::AccountId account, const proto::InterestCheck& told,
               const InterestSum& held) {
    const bool same = static_cast<uint64_t>(told.filters) == held.filters() &&
                      told.sum == base::Hexadecimal(held.sum());
    if (same) {
      differed_.erase(account);
      return false;
    }
    return !differed_.insert(account).second;
  }

 private:
  bool wanted_ = false;
  bool replaying_ = false;
  uint64_t next_ms_ = 0;
  absl::flat_hash_set<subject::AccountId> differed_;  // at the last check
};

}  // namespace martlet::session
