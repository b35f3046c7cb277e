// Direct gets on a replica that does not lead: with `replica_reads`, and after it has handed over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "jetstream/api/direct_get.h"
#include "jetstream/replication/replica_part.h"

namespace martlet::jetstream {

/// Ownership: its replica's.
class FollowerReads : private ReplicaPart {
 public:
  FollowerReads(Replica& replica, Cluster& cluster, Strand& strand);
  ~FollowerReads();

  /// Subscribes or unsubscribes, as the settings and the state of the replica say.
  void Offer();
  void Stop();
  bool Read(uint64_t sequence, store::StoredMessage& message);
  /// Whether a read has met damage since the last call. The turn must then answer nothing.
  bool TakeMisread() { return std::exchange(has_misread_, false); }

  /// Before the leader hands over. Until the successor has subscribed, it keeps the requests that
  /// would find no responder, and then publishes them again. It cannot answer them, because it
  /// does not learn of the successor's first writes in time.
  void AwaitSuccessor(uint64_t until);
  bool awaits_successor() const { return relay_ != nullptr; }
  /// Takes a message whose subscription has ended since it was queued, if it is such a request.
  void OnLate(const Incoming& message);

 private:
  struct Relay;

  void FollowSuccessor();
  void EndRelay(bool is_answered);
  void Keep(const Incoming& message);
  void PassOn(const Incoming& message, bool is_answered);

  std::unique_ptr<Relay> relay_;
  uint64_t relays_until_ = 0;
  std::optional<DirectGet> direct_get_;
  bool has_misread_ = false;
};

}  // namespace martlet::jetstream
