// The interest of this server's leaf nodes, as routes are told of it. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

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
  }

 private:
  using Weights = std::map<std::string, uint64_t, std::less<>>;

  Weights sums_;    // by the account's bytes and "origin subject queue"
  Weights shares_;  // by the same and the id's bytes
};

}  // namespace martlet::session
