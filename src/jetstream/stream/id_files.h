// The files in which message ids outlast their messages and the server.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include <absl/functional/function_ref.h>

#include "jetstream/context.h"
#include "jetstream/stream/recent_ids.h"
#include "jetstream/stream/stream_files.h"
#include "store/disk.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// Appends each id once, in the order of the sequences, and removes a file when all its ids have
/// left the duplicate window. Ids that were never gathered are found in their messages.
///
/// A file is a series of store records, each with a chunk of RecentIds. Earlier releases ignore it.
/// In all functions, an id whose time is not after `old_ns` has left the window.
///
/// Ownership:  that of the stream's storage, or of its replica's store.
/// Invariants: the files never vouch for a sequence that can be given to another message.
/// Errors:     where a function returns false, the disk says why, and what was gathered stays for
///             the next attempt. On a full disk ids are given up, because removals must go on.
class IdFiles {
 public:
  IdFiles(Context& context, const StreamFiles& files)
      : context_(context), disk_(*context.disk), directory_(files.Path()) {}
  IdFiles(const IdFiles&) = delete;
  IdFiles& operator=(const IdFiles&) = delete;

  /// Gives each plain file an encrypted copy. REQUIRES: the disk has a cipher.
  static bool Encrypt(store::Disk& disk, const std::string& directory);

  /// Before all else, unless the stream is new. Ids behind the `last` sequence, and those of
  /// messages that the load of the log has missed, are removed for good. `ids` is empty; null: the
  /// caller has them already, and only the newest file is read.
  bool Load(uint64_t last, const store::LoadReport& damage, int64_t old_ns, RecentIds* ids);

  /// Whether an id up to that sequence still has to be written.
  bool Lacks(const RecentIds& ids, uint64_t sequence, int64_t old_ns);
  /// Whether a few more ids need no new file.
  bool is_open() const { return file_ != nullptr; }
  /// If it lacks one up to `needed`, it takes those, and as many `committed` ones as fit in the
  /// file. It writes and syncs the files that become full, but no id that is not committed. One of
  /// the next three must follow.
  bool Gather(const RecentIds& ids, uint64_t needed, uint64_t committed, int64_t old_ns);
  /// Through the shard's journal. Stage() does not wait.
  void Stage();
  bool Apply(bool durable);
  /// With `sync` it also covers earlier calls.
  bool Write(bool sync);

  void RemoveOld(int64_t old_ns);

 private:
  struct Segment {
    std::string path;
    int64_t newest_ns = 0;
  };

  bool LoadSegment(Segment& segment, absl::FunctionRef<bool(uint64_t)> is_lost, int64_t old_ns,
                   RecentIds* ids);
  void Encode(const RecentIds& ids, uint64_t needed, uint64_t committed);
  bool BeginFile();
  bool WritePending(bool sync);
  bool Fail();

  Context& context_;
  store::Disk& disk_;
  const std::string directory_;
  std::deque<Segment> segments_;
  uint64_t number_ = 0;    // of the last file; the journal may know the earlier ones
  uint64_t gathered_ = 0;  // no id up to this sequence is left to take
  std::string pending_;    // records that go to the end of the file
  int64_t pending_ns_ = 0;
  // Of the last segment, if this run has begun it.
  std::unique_ptr<store::File> file_;
  uint64_t file_bytes_ = 0;
  int64_t first_ns_ = 0;
  bool is_full_ = false;  // by an estimate, which may be above its size
  bool is_unsynced_ = false;
  bool is_journaled_ = false;
  bool is_blank_ = false;
  bool has_warned_ = false;
};

/// Adds to `ids` those that are `saved`, and between them those of the log's messages in
/// [from, end). It yields; see store::ReadCheck for errors.
void RecallIds(Context& context, const store::MessageLog& log, uint64_t from, uint64_t end,
               const RecentIds& saved, RecentIds& ids);

}  // namespace martlet::jetstream
