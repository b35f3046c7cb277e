// The members of Account that each publish calls.
#include <algorithm>
#include <string>

#include "jetstream/account.h"
#include "jetstream/deadline.h"

namespace martlet::jetstream {

std::string TierName(int64_t replicas) {
  return "R" + std::to_string(std::max<int64_t>(replicas, 1));
}

const AccountLimits* Account::LimitsFor(int64_t replicas) const {
  if (tiers_ == nullptr) return &limits_;
  const auto found = tiers_->find(TierName(replicas));
  return found == tiers_->end() ? nullptr : &found->second;
}

bool Account::IsFull(const StreamConfig& config, int64_t bytes) const {
  const AccountLimits* const limits = LimitsFor(config.replicas);
  if (limits == nullptr) return true;
  const bool memory = config.storage == Storage::kMemory;
  const int64_t limit = memory ? limits->max_memory_bytes : limits->max_store_bytes;
  if (limit < 0) return false;
  const auto pick = [&](const auto& of) -> int64_t { return memory ? of.memory : of.store; };
  const ElsewhereTotals& elsewhere = catalog().elsewhere();
  if (tiers_ == nullptr) {
    return After(pick(catalog().totals()) + (remote_ != nullptr ? pick(remote_->all) : 0) + bytes,
                 pick(elsewhere.all)) > limit;
  }
  // A tier's limit is for one copy of each stream, and its usage counts all.
  const size_t tier = TierOf(config.replicas);
  const int64_t used =
      After(After(pick(catalog().tier(tier)), remote_ != nullptr ? pick(remote_->tiers[tier]) : 0),
            pick(elsewhere.tiers[tier]));
  return used / std::max<int64_t>(config.replicas, 1) + bytes > limit;
}

}  // namespace martlet::jetstream
