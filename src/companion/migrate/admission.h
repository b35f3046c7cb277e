// Whether the limits and rules of both sides let a stream move. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "companion/migrate/stream_plan.h"
#include "jetstream/api/capacity_check.h"
#include "jetstream/settings.h"

namespace martlet::migrate {

/// Why the source would not let the stream be copied, and what to do about it. Empty: it would.
/// `account` is its answer to `INFO`.
std::string ObstacleOnSource(const JsonObject& account, const StreamFacts& stream);

/// Whether the stream has all the consumers that it may, and the source counts a mirror's as one.
bool RefusesMirror(const JsonObject& account, const StreamFacts& stream);

/// Why the target's `max_payload` may stop the copy of a stream, and what to do about it. The sizes
/// of single messages are not known.
struct PayloadRisk {
  std::string text = {};  // empty: it cannot
  bool is_certain = false;
};
PayloadRisk CheckPayload(const StreamFacts& stream, uint64_t source_max, uint64_t target_max);

/// The body of an `INFO` that also asks for the limits of the target's servers, and whether they
/// have room for these streams.
std::string CapacityQuery(std::vector<jetstream::PlannedStream> streams);
/// Nothing: the target has not told.
std::optional<jetstream::CapacityResponse> ReadCapacity(const JsonObject& info);
/// `copy` is what the target has of the stream, or null.
jetstream::PlannedStream Planned(const StreamFacts& stream, const StreamFacts* copy,
                                 const CopySettings& settings);

/// Tries streams on the target's account, one after the other, with the server's own checks.
class TargetAccount {
 public:
  /// `info` is its answer to `INFO`, best to one with a CapacityQuery().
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
  jetstream::Settings server_;
  std::map<uint64_t, Tier> tiers_;  // by replicas
};

}  // namespace martlet::migrate
