// The system account's request for an upgrade in place, and who may make one. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "handover/fields.h"

namespace martlet::ops {

/// The body of `$SYS.REQ.SERVER.<id>.UPGRADE`. Each one can be repeated without a second effect.
///
/// Source: docs/internals/handover.md, "The request".
struct UpgradeCommand {
  enum class Action : uint8_t { kReserve, kRelease, kCheck, kUpgrade };
  static constexpr size_t kHolderBytesMax = 64;
  static constexpr uint32_t kIdMax = INT32_MAX / 2;

  /// An unknown member is an error, so that nobody believes to have chosen a binary.
  static absl::StatusOr<UpgradeCommand> Read(std::string_view json);
  std::string Write() const;
  bool has_result() const { return action >= Action::kCheck; }
  bool operator==(const UpgradeCommand&) const = default;

  Action action = Action::kReserve;
  std::string holder;
  uint32_t id = 0;  // from 1, if has_result()
};

/// Keeps two operators from upgrading members of one cluster at the same time: each reserves all
/// members first. It ends by itself, because its holder may be killed.
class UpgradeReservation {
 public:
  static constexpr uint64_t kDurationMs = 30'000;

  /// Begins or renews it. False: somebody else has it.
  bool Take(std::string_view holder, uint64_t now_ms);
  void Release(std::string_view holder);

  void Export(handover::Writer& out, uint64_t now_ms) const;
  void Import(handover::Reader& in, uint64_t now_ms);

 private:
  std::string holder_;
  uint64_t until_ms_ = 0;
};

}  // namespace martlet::ops
