// The interest of this server's leaf nodes, as routes are told of it. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

#include "delivery/accounts.h"
#include "handover/fields.h"
#include "session/interest/peer_interest.h"

namespace martlet::session {

/// A peer keeps one filter for each origin, so the links of one cluster are added up.
class DownlinkSums {
 public:
  /// Returns the origin's new weight, if routes can notice the change.
  std::optional<uint32_t> Set(const PeerInterest& interest);
  /// Calls `each` for at most `count` sums behind `cursor`, which begins empty, and moves that on.
  /// Returns whether it has reached the end.
  bool Visit(std::string& cursor, size_t count,
             absl::FunctionRef<void(const PeerInterest&)> each) const;
  void Clear() {
    sums_.clear();
    shares_.clear();
    inherited_.clear();
  }

  // For an upgrade. The sums return without their shares, as in a leaf::InterestTable.

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const delivery::Accounts& accounts);
  /// All shares have been set again. Calls `each` with the new weights that routes can notice.
  void DropInherited(absl::FunctionRef<void(const PeerInterest&)> each);

 private:
  using Weights = std::map<std::string, uint64_t, std::less<>>;

  Weights sums_;       // by the account's bytes and "origin subject queue"
  Weights shares_;     // by the same and the id's bytes
  Weights inherited_;  // the parts of sums that no share has taken
};

}  // namespace martlet::session
