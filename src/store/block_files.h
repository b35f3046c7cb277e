// The files of a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/disk.h"

namespace martlet::store {

class Journal;

/// One file for each block of a log, named by the block's first sequence. They only grow, or are
/// replaced as a whole.
///
/// Thread: one.
class BlockFiles {
 public:
  static constexpr size_t kBlockBytes = size_t{4} << 20;

  /// `directory` exists. `seed` belongs to this log alone, so that records of others that stand in
  /// a message are never taken for its own. A block that has `block_bytes` gets no more messages.
  BlockFiles(Disk& disk, std::string directory, uint32_t seed, size_t block_bytes = kBlockBytes)
      : disk_(disk), directory_(std::move(directory)), seed_(seed), block_bytes_(block_bytes) {}

  size_t block_bytes() const { return block_bytes_; }
  /// Before the first Stage(). The journal outlives this.
  void set_journal(Journal& journal) { journal_ = &journal; }

  /// Where all checksums of the log begin.
  uint32_t seed() const { return seed_; }
  /// The first sequences of all blocks, in order. What a crash has left half done goes.
  std::vector<uint64_t> List();
  /// All of it from an offset on, or so many bytes.
  bool Load(uint64_t block, std::string& text, uint64_t offset = 0, size_t bytes = UINT32_MAX);
  /// What stands beside a block, until that is replaced or removed. It may be lost or be that of an
  /// older content.
  void SaveSummary(uint64_t block, std::string_view text);
  bool LoadSummary(uint64_t block, std::string& text);

  /// A sequence that was given away for certain, in case the last block is truncated or lost. It is
  /// written without a sync. 0: none is known.
  uint64_t LoadReached();
  void SaveReached(uint64_t sequence);

  /// Begins an empty file, whatever had its name before.
  bool Create(uint64_t block);
  /// Adds a coming Write() to the journal.
  bool Stage(uint64_t block, uint64_t offset, std::string_view bytes, bool urgent);
  /// With `lasting` the next Sync() is for this write as well.
  bool Write(uint64_t block, uint64_t offset, std::string_view bytes, bool lasting);
  /// Syncs a file and its name, which a process that was killed may not have done.
  bool Adopt(uint64_t block);
  bool Sync();
  /// Puts another content in the place of the old one, all or nothing, and synced.
  bool Replace(uint64_t block, std::string_view text);
  void Remove(uint64_t block);
  /// So that removed blocks do not come back.
  bool SyncNames();

  /// The text is valid until the next call. Less than wanted: it is not there.
  std::string_view Read(uint64_t block, uint64_t offset, size_t bytes);
  /// Whether the last Read() met an error in a file that is there, such as a lack of descriptors.
  bool read_refused() const { return read_refused_; }

 private:
  struct Open {
    std::unique_ptr<File> file;
    bool lasting = false;
  };
  static constexpr size_t kOpenMax = 64;

  std::string PathOf(uint64_t block) const;
  std::string SummaryPathOf(uint64_t block) const;
  bool Release(uint64_t block);
  void Close(uint64_t block);

  Disk& disk_;
  const std::string directory_;
  const uint32_t seed_;
  const size_t block_bytes_;
  Journal* journal_ = nullptr;
  std::map<uint64_t, Open> open_;  // written to since the last Sync(), and the last one
  bool new_names_ = false;

  // What was read last.
  std::unique_ptr<File> read_file_;
  uint64_t read_block_ = 0;  // 0: none
  uint64_t read_offset_ = 0;
  std::string read_;
  bool read_refused_ = false;
};

}  // namespace martlet::store
