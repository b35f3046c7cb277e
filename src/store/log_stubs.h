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
  /// The next version of a block, which is made in slices while the log goes on.
  struct Draft {
    uint64_t block = 0;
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

  Draft Begin(const LogBlock& block) const;
  /// Goes on for about so many bytes of messages.
  bool Continue(Draft& draft, size_t bytes) const;
  /// False if a message was removed meanwhile.
  bool Fits(const Draft& draft) const;
  /// REQUIRES: it Fits(), and BlockFiles::WriteDraft() has written its text under that number.
  bool Install(const Draft& draft, uint64_t number);

  /// `records` has all messages of the block, in order. REQUIRES: IsAtRest().
  bool Restore(LogBlock& block, std::string_view records);

  /// For a copy of another log. They are in order; those up to the last sequence are ignored.
  void Append(std::span<const StoredMessage> stubs);

 private:
  MessageLog& log_;
  LogBlocks& blocks_;
};

}  // namespace martlet::store
