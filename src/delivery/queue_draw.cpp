#include "delivery/queue_draw.h"

#include <algorithm>

namespace martlet::delivery {

void QueueDraw::AddRoute(subject::RouteKey route, uint32_t weight) {
  const auto [place, is_new] = routes_.try_emplace(route, size());
  if (is_new)
    Add({.member = nullptr, .shard = subject::ShardOf(route), .route = route, .weight = 0});
  shares_[place->second].weight += weight;
}

std::span<const QueueDraw::Share> QueueDraw::Draw(uint32_t messages, uint32_t local_members,
                                                  base::Random& random) {
  uint32_t total = 0;
  for (const Share& share : shares_) total += share.weight;
  drawn_.resize(messages);
  for (uint32_t& share : drawn_) {
    uint32_t member = random.Below(total);
    share = std::min(member, local_members);
    for (member -= share; share >= local_members && member >= shares_[share].weight; ++share) {
      member -= shares_[share].weight;
    }
    ++shares_[share].messages;
  }
  picks_.resize(messages);
  uint32_t first = 0;
  for (Share& share : shares_) {
    share.first = first;
    first += share.messages;
    share.messages = 0;
  }
  for (uint32_t i = 0; i < messages; ++i) {
    Share& share = shares_[drawn_[i]];
    picks_[share.first + share.messages++] = i;
  }
  return shares_;
}

}  // namespace martlet::delivery
