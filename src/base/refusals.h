// What the server has lately refused for a reason that lasts, for the log and the diagnoses.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/log_line.h"

namespace martlet::base {

/// Each has a row in the table of refusals.cpp, and one in docs/refusals.md.
enum class Refusal : uint8_t {
  kMaxFile,
  kMaxMem,
  kDiskFull,
  kLowMemory,
  kAccountStorage,
  kAccountTier,
  kStreamFull,
  kSubjectFull,
  kMessageSize,
  kSealed,
  kOpenBatches,
  kMaxStreams,
  kMaxConsumers,
  kReservation,
  kMaxHaAssets,
  kPlacement,
  kStalled,
  kMaxConnections,
  kAccountConnections,
  kMaxSubscriptions,
  kDescriptors,
  kConnectionRate,
  kMaxPayload,
  kMaxControlLine,
  kLogin,
  kPermissions,
};
inline constexpr size_t kRefusalCount = static_cast<size_t>(Refusal::kPermissions) + 1;

struct RefusalTexts {
  enum class Weight : uint8_t {
    kLimit,    // the operator has to act
    kRequest,  // the client may be wrong, or want it so
    kLogged,   // the same, and each case has a line of its own in the log
  };

  Refusal reason;
  std::string_view kind;  // of its diagnosis
  Weight weight;
  std::string_view what;
  std::string_view why;
  std::string_view fix;

  LogLevel level() const { return weight == Weight::kLimit ? LogLevel::kWarning : LogLevel::kInfo; }
};
const RefusalTexts& TextsOf(Refusal reason);

/// Counts refusals by their reason, account and stream. Nothing that is accepted comes here.
///
/// Thread: any.
/// Bound:  kNamedMax cases of a reason have names, and all others count as one without. Each is
///         kept until kKeptMs after its last refusal, and is logged once in that time.
class Refusals {
 public:
  static constexpr size_t kNamedMax = 8;
  static constexpr uint64_t kKeptMs = 60'000;

  struct Case {
    Refusal reason;
    std::string account = {};  // empty, like the stream: it concerns no single one
    std::string stream = {};
    uint64_t count = 0;
    uint64_t last_ms = 0;
    uint64_t logged_ms = 0;

    /// A sentence with what is refused, and why.
    std::string Describe() const;
  };

  /// Returns a line for the log if one is due, else an empty text. `now_ms` is monotonic.
  std::string Add(Refusal reason, uint64_t now_ms, std::string_view account = {},
                  std::string_view stream = {});
  /// In the order of the reasons.
  std::vector<Case> Recent(uint64_t now_ms) const;
  /// For when the limits may have changed. What is still refused comes back at once.
  void Clear();

 private:
  mutable std::mutex mutex_;
  std::array<std::vector<Case>, kRefusalCount> cases_;
};

}  // namespace martlet::base
