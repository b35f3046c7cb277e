// `martlet cluster upgrade`: checks all members, and then upgrades one after the other.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "companion/rollout/api.h"

namespace martlet::rollout {

struct RolloutOptions {
  bool is_dry_run = false;
  bool is_forced = false;            // also members that run their installed binary
  std::vector<std::string> skipped;  // names, or the addresses of peers that were never reached
  std::chrono::nanoseconds timeout = std::chrono::seconds(5);  // of one request
  /// For each condition, and for a member that is silent during its upgrade.
  std::chrono::nanoseconds wait = std::chrono::minutes(3);
  std::function<void(const std::string& line)> print;     // results
  std::function<void(const std::string& line)> progress;  // what it is doing or waiting for
};

/// Stops at the first failure. It keeps no state, so another call does what is left.
absl::Status UpgradeCluster(Api& api, const RolloutOptions& options);

}  // namespace martlet::rollout
