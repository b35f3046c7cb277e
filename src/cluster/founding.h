// How servers with JetStream become the members of one cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/census.h"
#include "cluster/store_record.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// One server's side of the protocol in docs/internals/founding.md. It looks at the last notice of
/// each neighbour, and changes its own notice and its record. Pure: no disk, no socket, no clock.
///
/// Invariants: a store has one grant or one open attempt of its own, never both. The notice shows a
///             round, a grant or a cluster only when that is durable.
class Founding {
 public:
  enum class Verdict : uint8_t {
    kWait,          // no JetStream may start here
    kSingleHolder,  // no cluster is about to be founded, so one server may hold all streams
    kMember,
  };

  /// What can change about this server.
  struct Own {
    std::string id;
    std::string name;
    bool replicates = false;
    bool named = false;
    bool has_streams = false;
    std::string awaits = {};
    Lineage awaits_lineage = 0;
    std::vector<ListedRoute> routes = {};
    bool unverified = false;
    IncarnationNotice copies = {};
    bool is_empty = false;       // its store has never had a stream
    bool is_new_holder = false;  // see IncarnationRecord
    bool may_be_alone = false;   // it has gateways or leaf remotes
    bool confirms_stores = false;
    bool skips_missing = false;  // an operator has said so
    std::string confirm_command = {};
  };

  /// `record` is durable or empty. The ids of the store and the cluster are drawn from `entropy`.
  Founding(StoreRecord record, uint64_t entropy);

  /// Call it after any change, and at NextTimer().
  void Step(const Own& own, std::span<const Neighbour> others, uint64_t now_ms);
  uint64_t NextTimer() const { return next_ms_; }
  /// Only updates the notice, for a server that has no store.
  void Announce(const Own& own);
  /// A client wants replicas. An obstacle() ends the wish.
  void Want() { wanted_ = true; }

  /// A record to make durable, once. Nothing changes until OnSaved().
  std::optional<StoreRecord> TakeUnsaved() { return std::exchange(unsaved_, std::nullopt); }
  void OnSaved();

  const StoreRecord& record() const { return record_; }
  const StoreNotice& notice() const { return notice_; }
  Verdict verdict() const { return verdict_; }
  /// Whether this server is the one that may become the single holder.
  bool may_hold() const { return verdict_ == Verdict::kSingleHolder && is_first_; }
  /// Why Want() would found no cluster now; empty: it would. With kWait, what is waited for.
  const std::string& obstacle() const { return obstacle_; }
  /// The obstacle is a grant whose candidate is gone.
  bool is_stuck() const { return is_stuck_; }

  void Export(handover::Writer& out) const;
  /// For a new one, with the record that is on the disk now. A record that was being saved is saved
  /// again, and the next notice is newer than all before the upgrade.
  void Import(handover::Reader& in);

 private:
  using Servers = std::span<const Neighbour>;  // this one first

  void Decide(const Own& own, Servers servers, uint64_t now_ms);
  bool Join(Servers servers);
  bool Release(Servers servers);
  bool GrantTo(const Neighbour& candidate, Servers servers);
  void Campaign(Servers servers, const Census& census, uint64_t now_ms);
  std::string Obstacle(const Own& own, Servers servers, const Census& census);
  bool IsDue(uint64_t& since_ms, uint64_t delay_ms, uint64_t now_ms);
  void Save(StoreRecord record);

  StoreRecord record_;  // durable, unless it has nothing but the id
  uint64_t cluster_to_found_ = 0;
  std::optional<StoreRecord> saving_;
  std::optional<StoreRecord> unsaved_;
  StoreNotice notice_;
  Verdict verdict_ = Verdict::kWait;
  std::string obstacle_;
  bool is_first_ = false;
  bool is_stuck_ = false;
  bool asks_ = false;
  bool wanted_ = false;
  bool converts_ = false;  // a new holder asks for replicas without a client
  // UINT64_MAX: it is not so.
  uint64_t could_found_since_ms_ = UINT64_MAX;
  uint64_t next_ms_ = UINT64_MAX;
};

}  // namespace martlet::cluster
