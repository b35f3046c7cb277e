#include "shard/policy/turn_watch.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace martlet::shard {

using delivery::Labour;
using delivery::Work;

std::optional<TurnWatch::LongTurn> TurnWatch::Judge(uint64_t turn_ns, const Clocks& clocks,
                                                    const Work& work) const {
  const uint64_t waited_ns = std::min(clocks.waited_ns - clocks_.waited_ns, turn_ns);
  const uint64_t ran_ns = std::min(turn_ns - waited_ns, clocks.cpu_ns - clocks_.cpu_ns);
  if (ran_ns < kLongNs) return std::nullopt;
  const auto most = std::max_element(measured_ns_.begin(), measured_ns_.end());
  const uint64_t measured_ns =
      std::accumulate(measured_ns_.begin(), measured_ns_.end(), uint64_t{0});
  const uint64_t rest_ns = ran_ns - std::min(measured_ns, ran_ns);
  const auto labour = static_cast<Labour>(most - measured_ns_.begin());
  return LongTurn{*most > rest_ns ? labour : Counted(work), ran_ns};
}

/// What most of the steps were for.
Labour TurnWatch::Counted(const Work& work) const {
  const std::array<std::pair<uint64_t, Labour>, 4> steps = {{
      {work.operations - began_.operations, Labour::kOperations},
      {work.matching - began_.matching, Labour::kMatching},
      {work.subscriptions - began_.subscriptions, Labour::kSubscriptions},
      {work.delivery - began_.delivery, Labour::kDelivery},
  }};
  return std::max_element(steps.begin(), steps.end())->second;
}

}  // namespace martlet::shard
