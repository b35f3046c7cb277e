// The durable log that all groups of a node share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/held_log.h"
#include "raft/log_batch.h"
#include "raft/member_log.h"
#include "raft/payload_files.h"
#include "raft/prepared_segment.h"
#include "raft/tuning.h"
#include "store/checkpoint.h"
#include "store/disk.h"

namespace martlet::raft {

/// Makes the changes of any number of members durable with one write. Only Load() reads.
///
/// A batch says which ones were durable when it was written: usually all before it. So a broken
/// batch that another calls durable was damaged later, and any other is torn. After a start or a
/// failure the last batches may be visible without being durable, so a new segment repeats their
/// changes, under the number of the first.
///
/// Ownership: its node's.
/// Thread:    one. Load() and Write() wait for the disk; all else may be called meanwhile.
/// Errors:    false means that the disk refused and says why. The changes wait for the next write.
class SharedLog {
 public:
  using MemberPtr = std::shared_ptr<MemberLog>;

  SharedLog(store::Disk& disk, const Tuning& tuning, uint64_t secret, unsigned shard = 0);

  static std::string DirectoryOf(unsigned shard);

  bool Load();
  /// What is known of that member, which may be nothing. `has_state`: its owner has.
  MemberPtr Open(GroupId group, MemberId id, bool has_state);
  void Forget(MemberLog& member);
  /// Spares those that are open.
  void ForgetAllBut(const std::vector<GroupId>& groups);
  /// The member has changed. A change that `may_wait` asks for no write before SyncNow().
  void Queue(const MemberPtr& member, bool may_wait = false);
  void SyncNow() { is_due_ = true; }
  bool has_waiting_changes() const { return !queue_.empty() && !is_due_; }
  HeldLog& held() { return held_; }
  /// HeldLog::Write(). It waits for the disk, also beside Write().
  void WriteHeld();
  /// A checkpoint may have made segments unnecessary.
  void NoteCheckpoint(MemberLog& member);
  /// Replaces all files, however small the log is. When the member's `drain` is kNone again, none
  /// has an entry that its checkpoint covered at this call.
  void Drain(MemberLog& member);

  void Tick();
  bool has_writes() const;
  /// REQUIRES: none is under way, or MayOverlap().
  bool Write();
  /// The next Write() gives the store the format that MayOverlap() needs.
  void AllowOverlap(bool allowed) { allows_overlap_ = allowed; }
  /// Whether another fiber may call Write() now, beside those that wait for their batches.
  bool MayOverlap() const;
  /// Whether the file of the next segment should get more zeros.
  bool WantsPreparation() const;
  PreparedSegment& prepared() { return prepared_; }
  bool is_writing() const { return writers_ > 0; }
  /// The groups whose members have become more durable, held, `pressed` or drained since the last
  /// call.
  std::vector<GroupId> TakeNews() { return std::exchange(news_, {}); }

  // While no group runs (shared_log_moves.cpp).

  std::vector<MemberPtr> Members() const;
  /// Copies a member of another log, unless this one has it.
  void Adopt(const MemberLog& other);
  bool has_unknown_members() const { return members_unknown_; }
  void AssumeUnknownMembers();
  /// Whether Load() has met records of members that are forgotten.
  bool has_stale_records() const { return has_stale_records_; }
  /// Write(), and an empty batch, so that damage to the last one cannot pass for a torn write.
  bool Seal();
  /// Leaves only the votes, and the entries behind the checkpoints. No payload file is made again.
  bool Compact();
  /// Removes its directory. REQUIRES: it has no members.
  bool Destroy();

 private:
  struct Segment {
    uint64_t size() const { return bytes + payload_bytes; }

    uint64_t number = 0;
    uint64_t first_batch = 0;
    uint64_t bytes = 0;
    uint64_t payload_bytes = 0;
  };
  // It counts once it and all before it are durable.
  struct Batch {
    enum class State : uint8_t { kPreparing, kInFlight, kDurable, kFailed };

    std::vector<MemberPtr> members;
    std::vector<LogRecord> records;
    std::vector<uint64_t> versions;
    uint64_t overlap = 0;      // see LogBatch
    uint64_t end = 0;          // in the last segment
    uint64_t held_number = 0;  // see HeldLog::OnBatchBegun()
    State state = State::kPreparing;
  };
  struct Replay;

  std::string PathOf(uint64_t segment) const;

  bool LoadSegment(uint64_t number, Replay& replay);
  bool LoadSegments();
  bool LoadReach();
  bool LoadHeld();
  bool ReplayRecord(const LogRecord& record, uint64_t segment, Replay& replay);
  void GiveUpSegments();
  MemberPtr& Add(GroupId group, MemberId id);

  bool is_queue_due() const { return is_due_ && !queue_.empty(); }
  void Enqueue(const MemberPtr& member);
  bool WriteQueued();
  bool WriteOrUndo();
  bool WriteAndSeal();
  bool MakeDirectory();
  bool WritePayloads(const std::vector<MemberPtr>& members, std::vector<LogRecord>& records);
  Batch& TakeQueue();
  bool WriteBatch(Batch& batch);
  void FinishBatches();
  void OnDurable(const Batch& batch);
  bool BeginSegment();
  std::unique_ptr<store::File> ReuseSpare(uint64_t number);
  bool IsSegmentDue() const;
  void RemovePrepared();
  bool SaveState();
  void SaveReach();
  uint64_t Bytes() const;
  void Review();
  uint64_t PressedBelow() const;
  bool FreeSegments();
  void KeepSpare(const Segment& segment, std::vector<uint64_t>& freed);

  // Drains (shared_log_drain.cpp).
  /// One that nobody awaits: after ten quiet seconds, or else in a minute.
  void DrainSoon();
  void TickDrain();
  void BeginDrain();
  bool is_draining() const { return awaited_below_ != 0; }
  bool MayBeginAwaitedDrain() const;
  void BeginAwaitedDrain();
  bool HasOldLeftovers() const;
  void EndDrainIfDone();

  store::Disk& disk_;
  const Tuning& tuning_;
  const std::string directory_;
  store::Checkpoint state_file_;
  store::Checkpoint reach_file_;
  LogReach reach_;  // as loaded or saved last
  PayloadFiles payloads_;
  HeldLog held_;
  uint64_t secret_;
  std::map<std::pair<GroupId, MemberId>, MemberPtr> members_;
  std::vector<MemberPtr> queue_;
  std::deque<Batch> batches_;  // at most kBatchesInFlightMax
  std::vector<GroupId> news_;
  std::deque<Segment> segments_;
  Segment spare_;  // a freed one, whose file the next will overwrite; number 0: none
  PreparedSegment prepared_;
  std::set<uint64_t> leftovers_;       // files that are no part of the log
  std::unique_ptr<store::File> file_;  // of the last segment; null: the next batch begins one
  uint64_t file_bytes_ = 0;            // with the zeros ahead
  uint64_t next_segment_ = 1;
  uint64_t next_batch_ = 1;
  uint64_t free_below_ = 0;     // no member needs the segments before this one
  uint64_t drain_below_ = 0;    // these must go, however small the log is
  uint64_t awaited_below_ = 0;  // the same for the drain that members await; 0: none is under way
  uint64_t drains_from_ = 0;    // the tick before which no such drain begins
  size_t pressed_ = 0;          // the members whose checkpoints the last Review() has waited for
  size_t drain_checkpoints_ = 0;
  uint64_t ticks_ = 0;
  uint64_t quiet_ticks_ = 0;
  uint64_t drain_at_ = kNever;  // the tick, unless the log is quiet earlier
  std::string encoded_;
  std::string failure_;  // of the last batch that has failed
  unsigned writers_ = 0;
  bool is_due_ = false;  // something in the queue may not wait
  bool allows_overlap_ = false;
  bool has_overlap_format_ = false;
  bool has_directory_ = false;
  bool state_changed_ = false;
  bool state_saved_ = false;  // since the last look at the leftovers
  bool members_unknown_ = false;
  bool has_stale_records_ = false;
  bool writes_payloads_ = true;
  // After a failed write, the next one makes no payload files that could pile up.
  bool has_failed_ = false;
  bool sealed_ = true;  // the last batch is empty
  bool wants_batch_ = false;
  bool wants_segment_ = false;
  bool wants_drain_ = false;
  bool may_free_ = false;
  bool review_due_ = false;
};

}  // namespace martlet::raft
