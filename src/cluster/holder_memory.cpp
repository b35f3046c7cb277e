#include "cluster/holder_memory.h"

namespace martlet::cluster {

bool IsHolder(const KnownHolder& holder, const StreamNeighbours::Other& other) {
  return other.name == holder.name || (holder.lineage != 0 && other.lineage() == holder.lineage);
}

KnownHolder FollowHolder(KnownHolder known, const StreamNeighbours::Others& others) {
  using Claim = StreamNeighbours::Claim;
  for (const auto& [id, other] : others) {
    if (other.cluster() != 0) return {0, std::string(kAnyMember)};
  }
  for (const auto& [id, other] : others) {
    if (other.martlet && other.claim == Claim::kSome) return {other.lineage(), other.name};
    // Another store under its name may yet wait for an operator, and needs this memory for that.
    const bool is_same_store = known.lineage == 0 || other.lineage() == known.lineage;
    const bool has_none = other.notice && is_same_store
                              ? !other.notice->unverified && !other.notice->has_streams
                              : other.claim == Claim::kReady;
    if (has_none && IsHolder(known, other)) known = {};
  }
  return known;
}

}  // namespace martlet::cluster
