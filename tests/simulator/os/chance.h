// Seeded choices.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include "base/random.h"

namespace martlet::simulator {

class Chance {
 public:
  explicit Chance(uint64_t seed) : random_(seed) {}

  uint64_t Bits() { return random_.Next(); }
  /// Its draws do not move those of this one, so a seed keeps its plan when the server changes.
  Chance Fork() { return Chance(Bits()); }
  bool OneIn(uint64_t count) { return Bits() % count == 0; }
  /// The same, but never for 0.
  bool OneInOrNever(uint64_t count) { return count != 0 && OneIn(count); }
  /// Both ends are included.
  int64_t Between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(Bits() % static_cast<uint64_t>(high - low + 1));
  }
  /// Each order of magnitude is about as likely. REQUIRES: 0 < low < high.
  int64_t Spread(int64_t low, int64_t high) {
    const int doublings = 63 - std::countl_zero(static_cast<uint64_t>((high - 1) / low));
    const int64_t from = low << Between(0, doublings);
    return Between(from, std::min(high, 2 * from));
  }
  template <class Item>
  Item Pick(std::initializer_list<Item> items) {
    return items.begin()[Bits() % items.size()];
  }
  template <class Item>
  Item Pick(const std::vector<Item>& items) {
    return items[Bits() % items.size()];
  }

 private:
  base::Random random_;
};

/// For delays, the order of threads and the servers' entropy.
inline Chance& OsChance() {
  static Chance chance(0);
  return chance;
}

}  // namespace martlet::simulator
