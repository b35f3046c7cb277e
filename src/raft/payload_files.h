// The files that hold the bulk of large entries.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/member_log.h"
#include "raft/payload.h"
#include "store/disk.h"

namespace martlet::raft {

/// Each file belongs to the segment that refers to it, is durable before that reference is written,
/// and goes with the segment. Its name is never used again, because an owner may have a link to it.
///
/// Ownership: its log's.
/// Errors:    false means that the disk refused and says why.
class PayloadFiles {
 public:
  using Name = std::pair<uint64_t, uint64_t>;  // the segment, and a number
  /// An entry that has got a file.
  struct Written {
    EntryPtr reference;
    PayloadFile file;
    uint64_t bytes = 0;
  };

  PayloadFiles(store::Disk& disk, std::string directory)
      : disk_(disk), directory_(std::move(directory)) {}

  /// A name in the directory, which may be that of any other file.
  void OnFound(std::string_view name);
  /// The file counts as present, since its segment needs the format for it.
  Name OnReference(uint64_t segment, const Entry& reference);
  std::set<uint64_t> Segments() const;
  /// Sets `entry` to what the reference stands for, or to null if the file is damaged or missing.
  bool Resolve(uint64_t segment, const Entry& reference, EntryPtr& entry);

  /// Leaves `written` empty if the member's owner wants no file for the entry.
  bool Write(uint64_t segment, const MemberLog& member, const Entry& entry,
             std::optional<Written>& written);
  /// Ends a series of Write(). If they have not all worked, or this does not, their files go.
  bool Finish(bool have_worked);
  bool Remove(uint64_t segment,
              bool (store::Disk::*remove)(const std::string&) = &store::Disk::Discard);
  void FreeBuffers() { std::string().swap(payload_.file); }

 private:
  std::string PathOf(const Name& name) const;

  store::Disk& disk_;
  const std::string directory_;
  std::set<Name> files_;
  std::vector<Name> unfinished_;
  uint64_t last_number_ = 0;
  Payload payload_;
  bool has_format_ = false;
};

}  // namespace martlet::raft
