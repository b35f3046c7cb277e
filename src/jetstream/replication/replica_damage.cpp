#include "jetstream/replication/replica_damage.h"

#include <algorithm>
#include <utility>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

void ReplicaDamage::CheckTotals() {
  const uint64_t applied = replica_.group().applied().index;
  if (applied == 0 || applied < trusted_from_ || replica_.is_malformed() ||
      replica_.group().needs_copy())
    return;
  if (!replica_.store().has_expected_totals()) Note("differs from what its group has committed");
}

void ReplicaDamage::Note(const std::string& what) {
  if (std::exchange(replica_.store().head().damaged, true)) return;
  damaged_since_ = replica_.now();
  if (replica_.has_other_voters())
    replica_.Report(base::LogLevel::kError, what + ", and is copied from a peer");
  replica_.Poke();
}

bool ReplicaDamage::Repairs(uint64_t sequence) {
  if (!replica_.has_other_voters() || accepts_loss_) return false;
  Note("has a damaged file, with message " + std::to_string(sequence));
  return true;
}

bool ReplicaDamage::RepairsGuesses() {
  const uint64_t block = replica_.store().log()->pager().TakeRepaired();
  return block != 0 && Repairs(block);
}

void ReplicaDamage::OnGroupOpened() {
  trusted_from_ = replica_.group().last_index();
  damaged_since_ = replica_.now();
}

void ReplicaDamage::OnOtherLeader() {
  accepts_loss_ = false;
  damaged_since_ = replica_.now();
}

void ReplicaDamage::OnNoOtherLeader(uint64_t since) {
  constexpr uint64_t kHopelessMs = 15'000;
  if (!replica_.store().head().damaged || accepts_loss_) return;
  // While a member is away, it may be the one that has everything.
  const auto is_online = [&](MemberId id) {
    return cluster_.servers().IsOnline(raft::ServerOf(id));
  };
  if (!std::ranges::all_of(replica_.group().applied().members.voters, is_online))
    damaged_since_ = replica_.now();
  accepts_loss_ = replica_.now() >= std::max(damaged_since_, since) + kHopelessMs;
  replica_.FollowAt(replica_.now() + kRetryMs);
}

}  // namespace martlet::jetstream
