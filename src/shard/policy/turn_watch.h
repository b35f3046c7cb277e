// Turns of a shard that lasted too long, and why.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "delivery/work.h"

namespace martlet::shard {

/// Finds out whether a turn kept all connections of the shard waiting, and what it was busy with.
///
/// Most of a turn is estimated from the steps that it has counted. Only rare work is timed, with
/// Add(). So an ordinary turn reads the clock only the two times that the shard needs anyway.
///
/// Time during which the thread was not running does not count. The kernel reports it as totals,
/// which take a system call, so Look() reads them only occasionally: a turn on a busy CPU may seem
/// shorter than it was, never longer.
///
/// Thread: its shard's. Pure.
class TurnWatch {
 public:
  static constexpr uint64_t kLongNs = 5'000'000;
  static constexpr uint64_t kLookNs = 50'000'000;

  /// Totals of the shard's thread.
  struct Clocks {
    uint64_t cpu_ns = 0;     // that it has run
    uint64_t waited_ns = 0;  // that it could have run, while others did
  };
  struct LongTurn {
    delivery::Labour labour;
    uint64_t ns;
  };

  void Begin(const delivery::Work& work) {
    began_ = work;
    if (measured_) measured_ns_ = {};
    measured_ = false;
  }
  /// A part of the turn that was measured.
  void Add(delivery::Labour labour, uint64_t ns) {
    measured_ns_[static_cast<size_t>(labour)] += ns;
    measured_ = true;
  }
  /// Steps since the turn began.
  uint64_t Steps(const delivery::Work& work) const { return work.steps() - began_.steps(); }

  bool WantsLook(uint64_t now_ns) const { return now_ns - looked_ns_ >= kLookNs; }
  void Look(uint64_t now_ns, const Clocks& clocks) {
    looked_ns_ = now_ns;
    clocks_ = clocks;
  }

  /// A turn ends that lasted `turn_ns`. Returns nothing if the thread ran for less than kLongNs of
  /// that.
  std::optional<LongTurn> Judge(uint64_t turn_ns, const Clocks& clocks,
                                const delivery::Work& work) const;

 private:
  delivery::Labour Counted(const delivery::Work& work) const;

  delivery::Work began_;
  std::array<uint64_t, delivery::kLabourNames.size()> measured_ns_{};
  bool measured_ = false;
  uint64_t looked_ns_ = 0;
  Clocks clocks_;  // at that time
};

}  // namespace martlet::shard
