// Do both sides of a route hold the same interest?
#pragma once

#include <cstdint>
#include <utility>

#include <absl/container/flat_hash_set.h>

#include "base/hash.h"
#include "delivery/accounts.h"
#include "proto/route_info.h"
#include "session/interest_sum.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Between Martlets each side tells now and then what the sum of all is that it has told, and the
/// other one compares.
///
/// Told in the same stream as the interest itself, a check is exact: whatever was told before it
/// has come, and nothing else. It finds what no rule should let happen; so a difference is an error
/// in the log, a count, and everything is told anew.
///
/// This decides; RouteInterest performs. Pure: milliseconds of any clock come with each call.
class InterestAudit {
 public:
  static constexpr uint64_t kPeriodMs = 10'000;

  // The peer compares.

  /// It wants to be told everything again.
  void WantReplay() { wanted_ = true; }
  bool wants_replay() const { return wanted_; }
  /// Not more often than once in a period.
  bool MayReplay(uint64_t now_ms) const { return now_ms >= next_ms_; }
  void BeginReplay(uint64_t now_ms) {
    wanted_ = false;
    replaying_ = true;
    next_ms_ = now_ms + kPeriodMs;
  }
  /// Everything has been told: was that a replay?
  bool EndReplay() { return std::exchange(replaying_, false); }

  // We compare.

  /// Whether the peer is to be asked for a replay: when its sum differs twice in a row. Once may be
  /// a change of permissions, of which it does not know yet.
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
