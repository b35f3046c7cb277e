// The files in which nats-server keeps messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "archive/highway_hash.h"

namespace martlet::archive {

/// The content of one record in a block. The views are borrowed.
struct BlockRecord {
  enum class Kind : uint8_t {
    kMessage,
    kRemoved,  // the message with this sequence, of this block or one before, has gone
    kErased,   // the sequence was given away; its message was overwritten
  };
  Kind kind = Kind::kMessage;
  uint64_t sequence = 0;
  int64_t time_ns = 0;  // since 1970
  std::string_view subject;
  std::string_view headers;  // the whole block, or empty
  std::string_view body;
};

/// A part of a block that is no record, or not as it was written.
struct Damage {
  uint64_t offset = 0;  // in the plain block
  uint64_t bytes = 0;
  uint64_t after = 0;  // the last sequence that was read before
};

/// The size of a plain block that is read at most: those of old servers have 64 MiB, and the last
/// message may have as much.
inline constexpr size_t kBlockBytesMax = size_t{128} << 20U;

/// Reads the blocks of one stream, even damaged ones. Only the records in a damaged part are lost,
/// not those after it.
///
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 3; reference
/// rebuildStateFromBufLocked.
class BlockReader {
 public:
  using Each = absl::FunctionRef<void(const BlockRecord& record)>;

  /// The names are part of each checksum. `number` is that of the file, as in `7.blk`.
  BlockReader(std::string_view stream, uint64_t number);

  /// Returns the parts that were skipped.
  std::vector<Damage> Read(std::string_view plain, Each each);
  bool IsCompressed(std::string_view block) const;

 private:
  size_t Check(std::string_view from) const;
  bool MayBegin(std::string_view from) const;
  size_t Search(std::string_view text, size_t from);

  const HighwayHash::Key key_;
  size_t search_bytes_left_ = 0;  // to be hashed in search of a record
};

/// Returns the uncompressed block without its unreadable parts, which `lost` counts. Read() treats
/// the incomplete records next to them as damage.
std::string Decompress(std::string_view block, size_t& lost);

}  // namespace martlet::archive
