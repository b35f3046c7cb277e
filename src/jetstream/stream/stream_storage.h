// The log and the files of a stream, and the steps that commit them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/housekeeper.h"
#include "jetstream/stream/id_files.h"
#include "jetstream/stream/operation.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_files.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Owns what a stream stores, and knows how much of it has reached the disk.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Errors:     where a function returns false, the disk says why. After a failed commit it is
///             failed() until a later one succeeds.
class StreamStorage {
 public:
  /// Without `files` all is in memory. Without a `log` it begins empty, or with Load().
  StreamStorage(Stream& stream, std::unique_ptr<StreamFiles> files,
                std::shared_ptr<store::MessageLog> log);
  StreamStorage(const StreamStorage&) = delete;
  StreamStorage& operator=(const StreamStorage&) = delete;

  const store::MessageLog& log() const { return log_; }
  /// For what a crash has left, which is no operation: another copy of the stream does not have it.
  store::MessageLog& log_to_repair() { return log_; }
  /// For a replica that takes the log over.
  const std::shared_ptr<store::MessageLog>& shared_log() const { return own_log_; }
  /// Null if the stream is in memory, or its replica keeps the files.
  const StreamFiles* files() const { return files_.get(); }
  SourcePositions& positions() { return positions_; }
  /// Found at the start and since.
  const store::LoadReport& damage() const { return damage_; }
  /// Whether the disk has refused the last commit.
  bool failed() const { return failed_; }
  /// The last message that cannot get lost any more.
  uint64_t settled() const {
    return files_ == nullptr ? log_.state().last_sequence : log_.committed();
  }
  /// Whether commits go through the journal. Otherwise they use CommitUnsynced().
  bool is_journaled() const {
    return context_.settings.syncs_always() && config_.persist_mode != PersistMode::kAsync;
  }

  /// Follows the stream's current configuration.
  void Configure();
  /// Reads the log from its files and reports damage. Once, after a start. Returns why the stream
  /// cannot run, or an empty text.
  std::string Load();
  /// After that; see IdFiles::Load().
  bool LoadIds(RecentIds* ids);
  /// The stream has got ids from an upgrade, whose messages may have gone without leaving them
  /// here.
  void OnIdsResumed();
  void RemoveOldIds();
  /// For a replica that takes the files over. Nothing may be committed afterwards.
  std::unique_ptr<IdFiles> TakeIdFiles() { return std::move(id_files_); }
  /// The whole stream is loaded.
  void OnLoaded();
  /// See store::MessageLog. It drops damaged messages. False: some could not be read.
  bool ScanDeadlines(int64_t now_ns);
  /// Puts the configuration where a start finds it.
  bool Save(const StreamConfig& config);
  bool RemoveFiles();
  /// Empty if its replica keeps the files.
  OffloadState& offload() { return offload_; }
  void SetOffload(std::optional<OffloadRecord> record);
  bool SaveOffload();
  /// For a request whose store::ReadCheck has failed.
  ApiError ReadError() const { return {10051, context_.disk->error(), 500}; }
  /// Logs a refused read, at most once a minute: every reader tries again each second.
  void NoteUnreadable(uint64_t sequence);
  /// Adds a message to damage().
  void NoteLost(uint64_t sequence, uint64_t bytes);

  /// Changes the log, and asks for a commit at the end of the turn.
  template <class Op>
  void Perform(const Op& operation) {
    if constexpr (std::is_same_v<Op, op::Erase>) EraseOffloaded(operation.sequence);
    if constexpr (std::is_same_v<Op, op::Remove>)
      inner_removals_ += operation.sequence > log_.state().first_sequence ? 1 : 0;
    OperationTarget(log_, positions_)(operation);
    if constexpr (std::is_same_v<Op, op::Erase>) erases_ |= !log_.is_erased();
    if constexpr (std::is_same_v<Op, op::Remove>)
      removed_up_to_ = std::max(removed_up_to_, operation.sequence);
    if constexpr (std::is_same_v<Op, op::RemoveBelow>)
      removed_up_to_ = std::max(removed_up_to_, operation.sequence - 1);
    Change();
  }
  void Change() { changed_ = files_ != nullptr; }
  /// Of messages other than the first, in this run.
  uint64_t inner_removals() const { return inner_removals_; }
  bool is_changed() const { return changed_; }
  /// Without a replica: whether a block or a journal may still have an erased message.
  bool has_unerased() const { return erases_ || has_unerased_ || !log_.is_erased(); }
  /// Asks for a commit that puts into the files what only the journal has.
  void WantWrites() {
    if (!log_.has_late_writes()) return;
    log_.WantWrites();
    Change();
  }
  /// The same, and that commit syncs.
  void WantSync() {
    wants_sync_ = true;
    log_.WantWrites();
    Change();
  }
  /// The files may waste space now.
  void NoteRemoval() {
    if (files_ != nullptr) housekeeper_.OnRemoved();
  }
  void EndTurn(size_t consumers) {
    log_.pager().set_readers(consumers);
    if (files_ == nullptr) positions_.OnCommitted();
    cached_.EndTurn();
  }

  /// The steps of a commit through the journal: see store::MessageLog. If Apply() fails the new
  /// messages stay hidden, and no others are taken, until a later commit succeeds.
  bool Stage();
  bool Apply(bool durable) { return Conclude(log_.Apply(id_files_->Apply(durable))); }
  bool TidyUp() { return log_.TidyUp() && FinishErasure(); }
  /// The steps of a commit in the background: see store::MessageLog. ApplyBackground() ignores that
  /// of an earlier stream of the same name.
  bool FitsBackground() const;
  bool StageIn(store::BackgroundCommit& commit);
  void ApplyBackground(bool durable);
  /// Writes what has changed so that it outlives the process, and after Sync() the machine.
  bool CommitUnsynced();
  void Sync();

  /// See store::MessageLog.
  void FindWaste(bool idle) { log_.FindWaste(idle); }
  /// Asks for a commit if that would reclaim space. Returns whether it has.
  bool CommitIfUntidy();

 private:
  bool Conclude(bool stored);
  int64_t OldIdsNs() const { return After(context_.now(), -config_.duplicate_window_ns); }
  /// Whether a removal that is not committed would take an id with it.
  bool OwesIds() const;
  bool GatherIds(uint64_t needed);
  bool WriteIds(bool sync);
  bool CommitBlocks(bool sync);
  bool FinishErasure();
  void EraseOffloaded(uint64_t sequence);
  StreamRecord Record(const StreamConfig& config) const;
  void NoteCacheUse() { context_.engine.cache.Use(cached_); }

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  const std::unique_ptr<StreamFiles> files_;
  const store::Disk::Bystander bystander_{config_.storage == Storage::kMemory ? context_.disk
                                                                              : nullptr};
  const std::shared_ptr<store::MessageLog> own_log_;
  store::MessageLog& log_;
  SourcePositions positions_;
  std::unique_ptr<IdFiles> id_files_;  // null without files
  uint64_t removed_up_to_ = 0;         // the highest sequence that this run has removed
  uint64_t inner_removals_ = 0;
  OffloadState offload_;
  Housekeeper housekeeper_{context_, *this};
  StreamCache::Entry cached_{context_.engine.cache, context_, log_};
  bool changed_ = false;  // since the last commit
  bool failed_ = false;
  bool wants_sync_ = false;    // for the next commit
  bool erases_ = false;        // a client waits for it
  bool has_unerased_ = false;  // since an erasure that has failed
  store::LoadReport damage_;
  int64_t unreadable_logged_ns_ = 0;
};

}  // namespace martlet::jetstream
