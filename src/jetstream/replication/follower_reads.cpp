#include "jetstream/replication/follower_reads.h"

#include <algorithm>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

// A member that has lost touch would fall behind without a bound. A timeout shows first within the
// term, whereas a hand-over begins the next one at once.
void FollowerReads::Offer() {
  constexpr uint64_t kElectionMs = 500;
  const raft::Group& group = replica_.group();
  if (!strand_.settings.options.replica_reads || !replica_.store().config().allow_direct ||
      replica_.store().head().damaged || cluster_.hands_over() || !replica_.Unfitness().empty())
    return Stop();
  if (group.leader() != 0 && !group.is_leader() && group.applied().term == group.term()) {
    current_term_ = group.term();
    stops_at_ = kNotDue;
    if (!direct_get_)
      direct_get_.emplace(strand_, strand_.engine.find_account(replica_.key().account)->id());
    return;
  }
  if (!direct_get_) return;
  stops_at_ = std::min(stops_at_, replica_.now() + kElectionMs);
  if (group.term() != current_term_ + 1 || replica_.now() >= stops_at_) return Stop();
  replica_.FollowAt(stops_at_);
}

bool FollowerReads::Read(uint64_t sequence, store::StoredMessage& message) {
  const store::MessageLog& log = *replica_.store().log();
  if (log.Read(sequence, message)) return true;
  has_misread_ |= log.Has(sequence) && !log.read_refused() && replica_.damage.Repairs(sequence);
  return false;
}

}  // namespace martlet::jetstream
