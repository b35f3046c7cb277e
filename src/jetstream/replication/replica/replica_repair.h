// The repair of a stream that has no sound replica to copy.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jetstream/replication/members/copy_pace.h"
#include "jetstream/replication/replica/bucket_pieces.h"
#include "jetstream/replication/replica/piece_merge.h"
#include "jetstream/replication/replica/replica_part.h"
#include "jetstream/replication/replica/replica_store.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

/// A damaged member that Raft has elected runs no Stream, so all members come to rest at one entry.
/// It then makes a pass over the stream: it asks them for their messages, a piece at a time, and
/// merges these into a draft, which replaces its store. The others copy that as usual.
///
/// Ownership:  its replica's.
/// Invariants: a draft that may lack messages is installed only if every member has answered each
///             request of its pass, or the meta state says that its replica is gone.
class ReplicaRepair : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  /// The end of a sentence with the servers without which it cannot go on; empty: none.
  std::string Obstacle() const { return awaited_.empty() ? "" : ", and waits for " + awaited_; }

  void OnPiece(ServerId from, note::Piece piece);
  /// REQUIRES: the replica is damaged, and is the leader of its group.
  void Continue();
  void End();

 private:
  using Servers = std::set<ServerId>;

  struct Pass {
    uint64_t index = 0;
    std::unique_ptr<ReplicaStore> draft;
    Servers asked;       // they have answered all earlier requests
    Servers unreadable;  // their disks have refused to read a message that all others lack
    MergeRules rules;
    store::LoadReport lost;           // messages that are known to exist
    std::vector<SequenceRange> open;  // see MergedPiece
    std::optional<SequenceRange> unlisted;
    bool has_declined = false;
    CopyPace pace;
    note::PieceRequest request;  // without a token, none is under way
    uint64_t asked_at = 0;
    uint64_t timeout_at = 0;
    uint32_t timeouts = 0;
    std::map<ServerId, note::Piece> pieces;
    std::unique_ptr<BucketPieces> bucket;  // null until a pass has lacked offloaded messages
  };

  Servers OtherServers() const;
  Servers Required() const;
  Servers Askable() const;
  bool Begin();
  void Ask();
  void SendRequest();
  bool HasAnswers();
  bool Merge(std::optional<note::Piece> of_bucket);
  void Finish();
  /// False: the bucket cannot help, or has had its turn.
  bool RepeatWithBucket(const store::LoadReport& lost);
  bool KeepIds(const std::vector<SequenceRange>& lost);
  void Await(const Servers& servers);
  bool Install(std::optional<store::LoadReport> lost);
  void DropPass();
  void RetryLater();

  std::unique_ptr<Pass> pass_;
  // Of the last pass. Another one is worth its cost when these change, or at `retry_at_`.
  Servers required_;
  Servers askable_;
  uint64_t retry_at_ = 0;
  uint8_t retries_ = 0;
  std::string awaited_;
};

}  // namespace martlet::jetstream
