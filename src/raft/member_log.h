// The log and the vote of one member, in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/bytes.h"
#include "raft/payload.h"
#include "raft/types.h"

namespace martlet::raft {

using EntryPtr = std::shared_ptr<const Entry>;
/// Fills in the payload of an entry, without waiting. False: the entry should have none.
using LayOut = std::function<bool(const Entry& entry, Payload& payload)>;

/// The data of an entry of kind kMembers.
struct MemberChange {
  Change change = Change::kAddLearner;
  MemberId member = 0;

  static std::optional<MemberChange> Parse(std::string_view data);
  std::string Encode() const;
  /// False, and no change: it makes no sense for these members, or removes the last voter.
  bool ApplyTo(Members& members) const;
};

/// What an entry counts against limits. It is more than its encoding takes.
inline uint64_t WeightOf(const Entry& entry) { return entry.data.size() + 128; }
/// Frames and files encode entries alike, without their indexes.
void AppendEntry(const Entry& entry, std::string& out);
/// The same without the data.
void AppendEntryHead(const Entry& entry, std::string& out);
/// Takes `count` entries that follow `index`. Their terms must rise from `term` to at most
/// `term_max`.
std::vector<EntryPtr> TakeEntries(FieldReader& reader, uint64_t count, uint64_t index,
                                  uint64_t term, uint64_t term_max,
                                  Entry::Kind kind_max = Entry::Kind::kMembers);

/// Entries with consecutive indexes behind a base, of which only index and term are known.
class EntryRange {
 public:
  uint64_t base() const { return base_; }
  uint64_t last() const { return base_ + slots_.size(); }
  /// REQUIRES: base() < index <= last().
  const EntryPtr& At(uint64_t index) const { return slots_[index - base_ - 1].entry; }
  /// REQUIRES: base() <= index <= last().
  uint64_t TermAt(uint64_t index) const { return index == base_ ? base_term_ : At(index)->term; }
  bool Has(uint64_t index, uint64_t term) const {
    return index >= base_ && index <= last() && TermAt(index) == term;
  }
  /// Of the entries behind `after`, up to `through`. REQUIRES: both are from base() to last().
  uint64_t Weight(uint64_t after, uint64_t through) const { return Sum(through) - Sum(after); }

  void Append(EntryPtr entry);
  void DropBehind(uint64_t index);
  void DropThrough(uint64_t index);
  void Reset(uint64_t index, uint64_t term);

 private:
  struct Slot {
    EntryPtr entry;
    uint64_t sum = 0;  // of the weights up to here
  };

  uint64_t Sum(uint64_t index) const {
    return index == base_ ? base_sum_ : slots_[index - base_ - 1].sum;
  }

  std::deque<Slot> slots_;
  uint64_t base_ = 0;
  uint64_t base_term_ = 0;
  uint64_t base_sum_ = 0;
};

/// A member may lack entries that it had reported as held, for as long as its log ends before this
/// place. It has lost its page cache, or the mark of a leader that has replaced them.
struct Doubt {
  uint64_t term = 0;
  uint64_t index = 0;

  auto operator<=>(const Doubt&) const = default;
};

/// What a group changes and the shared log writes. It outlives a group that is closed.
///
/// Invariant: entries.base() <= applied <= persisted <= entries.last().
struct MemberLog {
  /// The entries up to `last` that this segment holds and no later one replaces.
  struct Span {
    uint64_t segment = 0;
    uint64_t last = 0;
  };

  /// See SharedLog::Drain().
  enum class Drain : uint8_t { kNone, kWanted, kUnderWay };

  /// Continues from a durable state of the owner. Entries behind it stay if they follow from it.
  void StartAt(const Position& position);
  /// Makes room for entries from `index` on.
  void CutAt(uint64_t index);
  /// For a member in memory that outlasts an upgrade: what a durable log would have behind the
  /// applied entry. After Import() of anything else it is `lost`.
  std::string Export() const;
  void Import(std::string_view bytes, const Position& position);
  /// Whether a start would take its further entries from a HeldLog.
  bool MayHold() const {
    return persisted > started_at && entries.TermAt(persisted) == term &&
           vital_version <= durable_version;
  }
  /// The entries up to here outlast the process.
  uint64_t last_held() const { return std::max(held, persisted); }
  bool has_doubt() const { return Doubt{entries.TermAt(entries.last()), entries.last()} < doubt; }

  GroupId group = 0;
  MemberId id = 0;
  uint64_t term = 0;
  MemberId vote = 0;
  uint64_t commit = 0;
  EntryRange entries;
  uint64_t applied = 0;
  uint64_t checkpoint = 0;

  uint64_t version = 0;        // counts the changes that must become durable
  uint64_t vital_version = 0;  // the last one before which nothing at all may be sent
  uint64_t durable_version = 0;
  uint64_t durable_commit = 0;
  uint64_t persisted = 0;  // the entries up to here are durable
  uint64_t written = 0;    // the next record repeats no entry up to here
  uint64_t held = 0;       // see last_held()
  // Its last entry at StartAt(). Another release may have applied those, and have kept less of
  // them.
  uint64_t started_at = 0;
  Doubt doubt;
  Doubt saved_doubt;  // in the CacheRecord

  LayOut lay_out;  // while it is open, if its owner has one
  /// Of the entries that are not applied yet, by index and term.
  std::map<std::pair<uint64_t, uint64_t>, PayloadFile> payload_files;

  std::vector<Span> spans;
  uint64_t vote_segment = 0;  // has its newest record; 0: none has
  bool open = false;
  bool queued = false;  // for the next write
  bool queued_to_hold = false;
  bool listed = false;  // in the state file
  bool lost = false;    // the log was damaged while it was listed
  bool forgotten = false;
  bool pressed = false;  // its entries keep a segment that must go
  Drain drain = Drain::kNone;
};

}  // namespace martlet::raft
