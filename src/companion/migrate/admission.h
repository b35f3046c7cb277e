// Whether the limits and rules of both sides let a stream move. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "companion/migrate/stream_plan.h"

namespace martlet::migrate {

/// Why the source would not let the stream be copied, and what to do about it. Empty: it would.
/// `account` is its answer to `INFO`.
std::string ObstacleOnSource(const JsonObject& account, const StreamFacts& stream);

/// Whether the stream has all the consumers that it may, and the source counts a mirror's as one.
bool RefusesMirror(const JsonObject& account, const StreamFacts& stream);

/// Tries streams on the target's account, one after the other, with the server's own checks.
class TargetAccount {
 public:
  /// `info` is its answer to `INFO`.
  TargetAccount(JsonObject info, CopySettings settings);

  /// A copy from an earlier run, which Admit() will count anew.
  void Release(const StreamFacts& copy);
  /// Counts the stream, or returns why the target would refuse it and what to do about it.
  std::string Admit(const StreamFacts& stream);
  /// Counts its `max_bytes` once more, if there is room. After all calls of Admit(), so that no
  /// mirror takes the room that another stream needs.
  bool AdmitSpareBytes(const StreamFacts& stream);

 private:
  /// An account without tiers has one. The arrays are for files and for memory.
  struct Tier {
    JsonObject limits;
    uint64_t streams = 0;
    std::array<uint64_t, 2> reserved{};
    std::array<uint64_t, 2> used{};
  };
  /// What a stream takes of a tier.
  struct Share {
    Tier* tier = nullptr;  // null: the account has none for it
    bool in_memory = false;
    uint64_t reserved = 0;
    uint64_t used = 0;
    uint64_t limit = 0;  // for both
  };
  Share ShareOf(const StreamFacts& stream, uint64_t replicas);

  const JsonObject info_;
  const CopySettings settings_;
  std::map<uint64_t, Tier> tiers_;  // by replicas
};

}  // namespace martlet::migrate
