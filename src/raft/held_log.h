// Entries in the page cache, until the shared log has synced them.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/log_batch.h"
#include "raft/member_log.h"
#include "store/disk.h"

namespace martlet::raft {

/// Writes the newest entries of members to two files in turn, and never syncs them. So they outlast
/// the process, but not the machine. A file is overwritten when the shared log has all its entries.
///
/// A record that is left from any earlier time is harmless; see Continue().
///
/// Ownership: its shared log's.
/// Thread:    one. Read(), Write() and Remove() wait for the disk; all else may be called
/// meanwhile. Bound:     two files of kFileBytesMax. Entries that find no room wait for their sync.
class HeldLog {
 public:
  using MemberPtr = std::shared_ptr<MemberLog>;

  static constexpr uint64_t kFileBytesMax = uint64_t{4} << 20;
  /// Of the entries of one member in one write. Larger ones are not worth writing twice.
  static constexpr uint64_t kRecordWeightMax = uint64_t{512} << 10;

  HeldLog(store::Disk& disk, const std::string& directory);

  /// Adds the records of both files, those of each member in order. False: the disk says why.
  bool Read(uint64_t secret, std::vector<LogRecord>& records);
  /// Appends those entries of a record that continue the log in its present term, as a delayed
  /// append would. Returns whether there were any.
  static bool Continue(MemberLog& member, const LogRecord& record);

  /// The member has entries to hold. REQUIRES: they are queued for the shared log too.
  void Queue(const MemberPtr& member);
  bool has_writes() const;
  /// Raises `held` of the queued members, and adds their groups to `news`. False: some entries are
  /// not held. REQUIRES: no other call is under way.
  bool Write(uint64_t secret, std::vector<GroupId>& news);

  /// The shared log has taken all its queued changes for a batch. Returns the number of that.
  uint64_t OnBatchBegun() { return ++begun_batches_; }
  void OnBatchDurable(uint64_t number) { durable_batches_ = number; }
  /// The files have bytes that must not stay.
  void Expire();
  bool has_expired() const { return halves_[0].is_expired || halves_[1].is_expired; }
  /// REQUIRES: the shared log has synced all entries.
  bool Remove();
  void Tick() { pause_ticks_ -= pause_ticks_ > 0; }

 private:
  struct Half {
    std::string path;
    std::unique_ptr<store::File> file = {};
    uint64_t bytes = 0;
    uint64_t covering_batch = 0;  // the first that has all its entries
    bool exists = false;
    bool is_expired = false;
  };

  bool IsFree(const Half& half) const { return half.covering_batch <= durable_batches_; }
  bool MayRemove(const Half& half) const { return half.is_expired && IsFree(half); }
  bool Remove(Half& half);
  bool WriteQueued(uint64_t secret, std::vector<GroupId>& news);
  bool Append(uint64_t secret, const std::vector<LogRecord>& records);

  store::Disk& disk_;
  std::array<Half, 2> halves_;
  unsigned current_ = 0;
  std::vector<MemberPtr> queue_;
  std::string encoded_;
  uint64_t begun_batches_ = 0;
  uint64_t durable_batches_ = 0;
  uint64_t pause_ticks_ = 0;  // after a failure
  bool has_begun_ = false;    // see BeginHolding()
};

}  // namespace martlet::raft
