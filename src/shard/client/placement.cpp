#include "shard/client/placement.h"

#include <limits>

namespace martlet::shard {

Placement::Placement(unsigned shards, unsigned open)
    : shards_(open), loads_(std::make_unique<Load[]>(shards)) {}

unsigned Placement::Admit(int64_t connections_max, bool* over_limit,
                          std::optional<unsigned> preferred) {
  const int64_t before = total_.fetch_add(1, std::memory_order_relaxed);
  *over_limit = before >= connections_max;
  return Place(before + links_.load(std::memory_order_relaxed), preferred);
}

void Placement::Keep(unsigned shard) {
  total_.fetch_add(1, std::memory_order_relaxed);
  loads_[shard].connections.fetch_add(1, std::memory_order_relaxed);
}

unsigned Placement::AdmitLink(std::optional<unsigned> preferred) {
  const int64_t present = links_.fetch_add(1, std::memory_order_relaxed) + clients();
  const unsigned shard = Place(present, preferred);
  loads_[shard].links.fetch_add(1, std::memory_order_relaxed);
  return shard;
}

unsigned Placement::Place(int64_t present, std::optional<unsigned> preferred) {
  // A shard at work all the time counts as if it had twice the mean and some more, so that a few
  // busy connections weigh as much as many idle ones.
  const int64_t busy_weight = present / shards_ + 16;
  constexpr int64_t kConnectionScore = 1000;
  int64_t preferred_score = 0;
  unsigned best = 0;
  int64_t best_score = std::numeric_limits<int64_t>::max();
  for (unsigned shard = 0; shard < shards_; ++shard) {
    const int64_t score =
        loads_[shard].connections.load(std::memory_order_relaxed) * kConnectionScore +
        busy_weight * loads_[shard].busy_permille.load(std::memory_order_relaxed);
    if (shard == preferred) preferred_score = score;
    if (score < best_score) {
      best_score = score;
      best = shard;
    }
  }
  // A card spreads few connections unevenly: four reach four different queues once in eleven times.
  if (preferred && preferred_score <= best_score * 3 / 2 + kConnectionScore) best = *preferred;
  loads_[best].connections.fetch_add(1, std::memory_order_relaxed);
  return best;
}

// Two shards that open a window at the same moment may let one more in. Source: reference
// rateCounter.
bool Placement::AdmitHandshake(uint64_t now_ms, int64_t limit) {
  constexpr uint64_t kWindowMs = 1000;
  if (limit <= 0) return true;
  uint64_t since = handshakes_since_ms_.load(std::memory_order_relaxed);
  const bool is_over = since == 0 || now_ms - since > kWindowMs;
  if (is_over &&
      handshakes_since_ms_.compare_exchange_strong(since, now_ms, std::memory_order_relaxed)) {
    handshakes_.store(0, std::memory_order_relaxed);
  }
  const bool admitted = handshakes_.fetch_add(1, std::memory_order_relaxed) < limit;
  if (!admitted) refused_.fetch_add(1, std::memory_order_relaxed);
  return admitted;
}

void Placement::Leave(unsigned shard) {
  loads_[shard].connections.fetch_sub(1, std::memory_order_relaxed);
  total_.fetch_sub(1, std::memory_order_relaxed);
}

void Placement::LeaveLink(unsigned shard) {
  loads_[shard].connections.fetch_sub(1, std::memory_order_relaxed);
  loads_[shard].links.fetch_sub(1, std::memory_order_relaxed);
  links_.fetch_sub(1, std::memory_order_relaxed);
}

void Placement::TurnIntoLink(unsigned shard) {
  loads_[shard].links.fetch_add(1, std::memory_order_relaxed);
  links_.fetch_add(1, std::memory_order_relaxed);
  total_.fetch_sub(1, std::memory_order_relaxed);
}

void Placement::SetBusy(unsigned shard, uint32_t permille) {
  loads_[shard].busy_permille.store(permille, std::memory_order_relaxed);
}

bool Placement::MayReport(std::atomic<uint64_t>& next_ms, uint64_t now_ms, uint64_t pause_ms) {
  uint64_t due = next_ms.load(std::memory_order_relaxed);
  return now_ms >= due &&
         next_ms.compare_exchange_strong(due, now_ms + pause_ms, std::memory_order_relaxed);
}

}  // namespace martlet::shard
