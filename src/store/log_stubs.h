// Takes the bodies out of a log's blocks, and puts them back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/frame.h"
#include "store/message_log.h"

namespace martlet::store {

/// A *stub* is a message without its body, which is kept elsewhere. It counts and is found like the
/// message. A block has only stubs, or none.
///
/// Lifetime: a temporary view of a log in files.
/// Errors:   where a function returns false, the disk says why.
class LogStubs {
 public:
  /// The next version of a block, which is made in slices while the log goes on. It may take in the
  /// blocks behind it.
  struct Draft {
    uint64_t block = 0;
    uint64_t last = 0;      // the sequence of its last message
    uint32_t messages = 0;  // at its beginning
    uint64_t next = 0;      // 0: it is complete
    std::string text;
    std::vector<uint32_t> offsets;  // of each message
    std::unique_ptr<FramePacker> packer;
  };

  explicit LogStubs(MessageLog& log) : log_(log), blocks_(log.blocks_) {}

  const LogBlocks& blocks() const { return blocks_; }
  /// Whether the block is full, and its file has all its changes.
  bool IsAtRest(const LogBlock& block) const;
  /// Makes the last block a full one. Commit afterwards. REQUIRES: it has a message.
  void EndLastBlock() { log_.StartBlock(); }

  /// The last block that one file can stand for together with `block`, if their messages are to go
  /// no further than `up_to` and have no more than `bytes_max`. It may be `block` itself.
  const LogBlock& LastToJoin(const LogBlock& block, uint64_t up_to, uint64_t bytes_max) const;
  Draft Begin(const LogBlock& block, const LogBlock& last) const;
  /// Goes on for about so many bytes of messages.
  bool Continue(Draft& draft, size_t bytes) const;
  /// False if a message was removed meanwhile.
  bool Fits(const Draft& draft) const;
  /// REQUIRES: it Fits(), and BlockFiles::WriteDraft() has written its text under that number.
  bool Install(const Draft& draft, uint64_t number);

  /// `records` has all messages of the block, in order. REQUIRES: IsAtRest().
  bool Restore(LogBlock& block, std::string_view records);

  /// For a copy of another log. They are in order; those up to the last sequence are ignored.
  /// A block is full when its messages have `block_bytes`. With `continues`, the last one may be
  /// from an earlier call, and takes more.
  void Append(std::span<const StoredMessage> stubs, size_t block_bytes, bool continues = false);

  /// For a log that is not loaded: writes the block `first` anew, and further ones if the stubs are
  /// too many. They reach the sequence `last`.
  static bool WriteFiles(BlockFiles& files, uint64_t first, uint64_t last,
                         std::span<const StoredMessage> stubs);

 private:
  /// Empty if they have changed.
  std::vector<LogBlock*> BlocksOf(const Draft& draft) const;
  void Join(std::span<LogBlock* const> blocks);

  MessageLog& log_;
  LogBlocks& blocks_;
};

}  // namespace martlet::store
