// `-sl upgrade`: the request to a server, and the result that it publishes.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <sys/types.h>

#include <absl/status/statusor.h>

#include "handover/fields.h"
#include "handover/rollback.h"
#include "ops/published_state.h"

namespace martlet::ops {

/// It travels as the value of a real-time signal, which servers without this feature ignore.
struct UpgradeRequest {
  /// Nothing: the signal was sent without a value, as by kill(1).
  static std::optional<UpgradeRequest> Of(uint32_t value);
  /// REQUIRES: `number` is from 1 to INT32_MAX / 2.
  static UpgradeRequest Numbered(uint32_t number, bool is_dry_run) {
    return {number * 2 + (is_dry_run ? 1 : 0)};
  }
  bool is_dry_run() const { return (id & 1U) != 0; }

  uint32_t id = 0;
};

int UpgradeSignal();

/// The results of the latest requests.
///
/// Bound: kResultsMax.
class UpgradeResults {
 public:
  static constexpr size_t kResultsMax = 32;

  void Add(UpgradeRequest request, const absl::StatusOr<std::string>& result);
  std::optional<absl::StatusOr<std::string>> Find(UpgradeRequest request) const;
  /// Shows a waiting command that the server is still at work.
  void AddHeartbeat() { ++heartbeats_; }
  /// Also tells that the server takes such requests.
  void AddTo(PublishedState::Values& values) const;

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  struct Result {
    uint32_t id;
    std::string text;  // behind a mark for success or failure
  };
  std::deque<Result> results_;
  uint64_t heartbeats_ = 0;
};

/// Asks the server, and waits for its report. Also fails if the server ends, cannot be inspected,
/// does not support upgrades, or shows no heartbeat for `timeout`.
absl::StatusOr<std::string> RequestUpgrade(
    pid_t pid, bool is_dry_run,
    std::chrono::milliseconds timeout = std::chrono::seconds(handover::kSilenceSeconds));

}  // namespace martlet::ops
