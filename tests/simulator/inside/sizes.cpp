#include "inside/sizes.h"

#include <array>
#include <cstddef>

#include <absl/strings/str_cat.h>

#include "base/simulator_hooks.h"
#include "os/trace.h"

namespace martlet {
namespace {

struct Shrinking {
  const char* name;
  int64_t halvings_max;
  int64_t halvings = 0;
};

// In the order of base::Size. A checkpoint syncs its files of ids one after the other, and in
// production it has eight at most. With smaller files, it would have more than a slow disk can
// take.
std::array<Shrinking, 8> shrinkings = {{{"blocks", 9},
                                        {"journals", 7},
                                        {"caches", 10},
                                        {"Raft segments", 8},
                                        {"kept entries", 15},
                                        {"Raft appends", 8},
                                        {"files of ids and consumers", 10},
                                        {"slices of work", 7}}};

}  // namespace

void simulator::PickSizes(Chance chance) {
  for (auto& [name, halvings_max, halvings] : shrinkings) {
    if (chance.OneIn(4)) continue;
    halvings = chance.Between(halvings_max / 2, halvings_max);
    Trace("plan", absl::StrCat(name, " have 1/", 1U << halvings, " of their size"));
  }
}

uint64_t base::PickSimulatedSize(Size size, uint64_t usual) {
  return usual >> shrinkings.at(static_cast<size_t>(size)).halvings;
}

}  // namespace martlet
