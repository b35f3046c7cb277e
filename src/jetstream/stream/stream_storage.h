// The log and the files of a stream, and the steps that commit them.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_files.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Owns what a stream stores, and knows how much of it has reached the disk.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Errors:     where a function returns false, the disk says why. After a failed commit it is in
///             Context::failed_streams until a later one succeeds.
class StreamStorage {
 public:
  /// Without `files` all is in memory. Without a `log` it begins empty, or with Load().
  StreamStorage(Stream& stream, std::unique_ptr<StreamFiles> files,
                std::unique_ptr<store::MessageLog> log);
  StreamStorage(const StreamStorage&) = delete;
  StreamStorage& operator=(const StreamStorage&) = delete;

  /// Call Change() after changing it.
  store::MessageLog& log() { return log_; }
  /// Null if the stream is in memory.
  const StreamFiles* files() const { return files_.get(); }
  SourcePositions& positions() { return positions_; }
  /// Found at the start and since.
  const store::LoadReport& damage() const { return damage_; }
  /// Whether the disk has refused the last commit.
  bool failed() const { return failed_.linked(); }
  /// The last message that cannot get lost any more.
  uint64_t settled() const {
    return files_ == nullptr ? log_.state().last_sequence : log_.committed();
  }
  /// Whether commits go through the journal. Otherwise they use CommitUnsynced().
  bool is_journaled() const {
    return context_.settings.syncs_always() && config_.persist_mode != PersistMode::kAsync;
  }

  /// Reads the log from its files and reports damage. Once, after a start.
  bool Load();
  /// The whole stream is loaded.
  void OnLoaded();
  /// Puts the configuration where a start finds it.
  bool Save(const StreamConfig& config);
  bool RemoveFiles();
  /// For a request whose store::ReadCheck has failed.
  ApiError ReadError() const { return {10051, context_.disk->error(), 500}; }
  /// Logs a refused read, at most once a minute: every reader tries again each second.
  void NoteUnreadable(uint64_t sequence);
  /// Adds a message to damage().
  void NoteLost(uint64_t sequence, uint64_t bytes);

  /// Asks for a commit at the end of the turn.
  void Change();
  /// The same after a removal.
  void NoteRemoval() {
    Change();
    if (files_ != nullptr) context_.untidy_streams.Add(untidy_);
  }
  /// The steps of a commit through the journal: see store::MessageLog. If Apply() fails the new
  /// messages stay hidden, and no others are taken, until a later commit succeeds.
  bool Stage() { return positions_.Prepare(log_, true) && log_.Stage(); }
  bool Apply(bool durable) { return Conclude(log_.Apply(durable)); }
  bool TidyUp() { return log_.TidyUp(); }
  /// Writes what has changed so that it outlives the process, and after Sync() the machine.
  bool CommitUnsynced();
  void Sync();

  /// Asks for commits until the files waste no space. Returns whether it has asked for one; the
  /// stream should then be visited again soon, with `goes_on`. It stays in Context::untidy_streams
  /// until it was found idle.
  bool Reclaim(bool goes_on);
  WorkList<StreamStorage>::Entry& reclaiming() { return reclaiming_; }

 private:
  bool Conclude(bool stored);
  void NoteCacheUse() { context_.cache.Use(cached_); }

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  const std::unique_ptr<StreamFiles> files_;
  const std::unique_ptr<store::MessageLog> own_log_;
  store::MessageLog& log_;
  SourcePositions positions_;
  WorkList<StreamStorage>::Entry changed_{*this};  // since the last commit
  WorkList<StreamStorage>::Entry failed_{*this};
  WorkList<StreamStorage>::Entry unsynced_{*this};
  WorkList<StreamStorage>::Entry untidy_{*this};
  WorkList<StreamStorage>::Entry reclaiming_{*this};
  StreamCache::Entry cached_{context_.cache, log_};
  store::LogState reclaimed_at_;  // the state at the last Reclaim()
  bool wants_sync_ = false;       // for the next commit
  store::LoadReport damage_;
  int64_t unreadable_logged_ns_ = 0;
};

}  // namespace martlet::jetstream
