// Takes a log in memory through an upgrade, block by block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>

#include "store/memory_file.h"
#include "store/message_log.h"

namespace martlet::store {

/// A view of a log. REQUIRES: the log is in memory.
class LogTransfer {
 public:
  using Blocks = std::deque<std::unique_ptr<LogBlock>>;
  /// A smaller block is quicker to copy than to map.
  static constexpr size_t kMappedBytesMin = size_t{64} << 10;

  explicit LogTransfer(MessageLog& log) : log_(log) {}

  /// Moves the records of the block with `sequence`, or else of the next one, into the file, where
  /// the log goes on using them. It sets `sequence` to that of the following block, or UINT64_MAX.
  /// Returns the bytes that it has copied. A block that the file refuses stays as it is.
  size_t MoveBlock(uint64_t& sequence, MemoryFile& file);
  /// Leaves the log without messages. The subjects in the entries then only tell which are removed.
  Blocks TakeBlocks();

  /// Around all that fills a new log; see Subjects::BeginLoad().
  void BeginLoad() { log_.index_.BeginLoad(); }
  void EndLoad() { log_.index_.EndLoad(); }
  /// Appends the messages at these offsets. Neither argument is trusted. False: they are invalid,
  /// and the log is unchanged.
  bool AddBlock(std::unique_ptr<MappedBytes> records, std::span<const uint32_t> offsets);

 private:
  MessageLog& log_;
};

}  // namespace martlet::store
