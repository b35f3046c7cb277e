#include "jetstream/replication/follower_reads.h"

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

// A member that has lost touch would fall behind without a bound.
void FollowerReads::Offer() {
  if (!strand_.settings.options.replica_reads || !replica_.store().config().allow_direct ||
      replica_.group().leader() == 0 || replica_.group().is_leader() ||
      replica_.group().applied().term != replica_.group().term() ||
      replica_.store().head().damaged || cluster_.hands_over() || !replica_.Unfitness().empty()) {
    direct_get_.reset();
  } else if (!direct_get_) {
    direct_get_.emplace(strand_, strand_.engine.find_account(replica_.key().account)->id());
  }
}

bool FollowerReads::Read(uint64_t sequence, store::StoredMessage& message) {
  const store::MessageLog& log = *replica_.store().log();
  if (log.Read(sequence, message)) return true;
  has_misread_ |= log.Has(sequence) && !log.read_refused() && replica_.damage.Repairs(sequence);
  return false;
}

}  // namespace martlet::jetstream
