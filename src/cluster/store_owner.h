// Whether this server is the one that may serve its store, or runs on a copy of it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "cluster/census.h"
#include "cluster/incarnation.h"
#include "cluster/store_witness.h"

namespace martlet::cluster {

/// Who has run a store last. A value.
struct StoreOwner {
  std::string location;  // of the directory, with its machine; one line
  std::string name;      // the server_name; empty: it has none

  std::string Encode() const { return location + '\n' + name; }
  /// Any text is some owner, so a damaged one is not this server.
  static StoreOwner Decode(std::string_view text);

  friend bool operator==(const StoreOwner&, const StoreOwner&) = default;
};

/// What the files of a store say about who may serve it. A value.
struct Ownership {
  IncarnationRecord record = {};
  bool moved = false;                // other servers know it, and it was last run in another place
  std::string other_name = {};       // under which that was; empty: under this server's
  std::string confirm_command = {};  // for the log
  bool confirms_stores = false;      // the setting
  // What an operator has said about this start.
  bool is_confirmed = false;
  bool skips_missing = false;

  /// Whether its streams may be loaded before the other servers have answered.
  bool may_load() const { return !moved && !record.outdated; }
};

/// Takes a store through its phases, and keeps the record of incarnations. Pure.
///
/// Invariants: the notice shows only durable incarnations of this store, so a store without copies
///             continues whatever a witness knows, and is never refused. kRefused is final.
///
/// Source: docs/internals/founding.md, "Copies of a store".
class OwnerCheck {
 public:
  /// The others dial once a second. Without any of them, a store in its old place then serves.
  static constexpr uint64_t kAloneMs = 1500;
  /// How long a witness may take to answer or to record. Its disk may hang.
  static constexpr uint64_t kAnswerMs = 2000;
  /// For the others to elect leaders among themselves, before a chosen store can vote.
  static constexpr uint64_t kElectionsMs = 5000;
  /// The step of an incarnation's age.
  static constexpr uint64_t kAgeMs = 30'000;

  /// `store` becomes the lineage if there is none yet. Tokens are drawn from `entropy`.
  OwnerCheck(Ownership ownership, StoreId store, uint64_t entropy);

  /// Asks the others before the store is served. Like Serve(), it counts only in kBlank.
  void Check();
  /// For a store that has just got streams, or is served already, as after an upgrade.
  void Serve();
  /// The store votes in Raft groups.
  void SetMember() { is_member_ = true; }
  /// See IncarnationRecord::is_new_holder. It counts only for a store without a history.
  void SetNewHolder() { is_new_holder_ |= record_.history.empty(); }
  bool is_new_holder() const { return is_new_holder_; }
  void RememberHolder(KnownHolder holder) { holder_ = std::move(holder); }

  /// Call it after any change, and at NextTimer().
  void Step(std::string_view own_id, std::span<const Neighbour> others, uint64_t now_ms);
  uint64_t NextTimer() const;

  /// A record to write, once.
  std::optional<IncarnationRecord> TakeUnsaved() { return std::exchange(unsaved_, std::nullopt); }
  /// After a failure the store goes on with its last incarnation, and the witness from its memory:
  /// a cluster whose disks are full must still be able to delete streams.
  void OnSaved(bool is_durable);

  StorePhase phase() const { return notice_.phase; }
  /// It is refused, or waits for something that may never happen.
  bool is_blocked() const { return phase() == StorePhase::kRefused || is_waiting_; }
  /// Why, as the end of a sentence.
  std::string Reason() const;
  /// The same as a whole message, with the ways out.
  std::string Explain() const;

  const IncarnationRecord& record() const { return record_; }
  const KnownHolder& holder() const { return holder_; }
  const IncarnationNotice& notice() const { return notice_; }
  StoreWitness& witness() { return witness_; }

 private:
  struct Answers;

  /// Only an operator can tell whether the store is all that its original had.
  bool awaits_operator() const { return !other_name_.empty() || (moved_ && confirms_stores_); }
  Answers Gather(std::string_view own_id, std::span<const Neighbour> others) const;
  bool AwaitsOthers(std::string_view own_id, std::span<const Neighbour> others, uint64_t now_ms);
  void Ask(const Answers& answers, uint64_t now_ms);
  void Claim(const Answers& answers, uint64_t now_ms);
  bool IsDue(uint64_t at_ms, uint64_t now_ms);
  void PlanSave(const Answers& answers, uint64_t now_ms);
  void Raise(IncarnationRecord& record, uint64_t highest_known);

  StoreId store_;
  bool moved_;
  std::string other_name_;
  std::string confirm_command_;
  bool confirms_stores_;
  bool skips_missing_;
  bool is_new_holder_;
  bool is_member_ = false;
  size_t missing_stores_ = 0;  // for which a chosen store waits
  base::Random random_;
  IncarnationRecord record_;
  std::optional<IncarnationRecord> saving_;
  std::optional<IncarnationRecord> unsaved_;
  KnownHolder holder_;
  StoreWitness witness_;
  IncarnationNotice notice_;
  bool wants_incarnation_ = false;
  bool has_failed_ = false;  // to write the last record
  bool is_waiting_ = false;
  bool is_alone_ = false;  // it waits for any witness
  // UINT64_MAX: it is not so.
  uint64_t began_ms_ = UINT64_MAX;  // this phase
  uint64_t witnessed_since_ms_ = UINT64_MAX;
  uint64_t next_in_turn_since_ms_ = UINT64_MAX;
  uint64_t ages_at_ms_ = UINT64_MAX;
  uint64_t next_ms_ = UINT64_MAX;
  uint64_t proves_at_ms_ = 0;  // at the earliest
};

}  // namespace martlet::cluster
