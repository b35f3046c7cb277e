// Decodes S2 streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include "s2/block.h"

namespace martlet::s2 {

/// Decodes a stream as it arrives, in chunks of any size.
///
/// Ownership:  owns the incomplete chunk and the last decoded block.
/// Bound:      one chunk and one block of at most 4 MiB each. The memory for a chunk grows as it
///             arrives. Up to 1 MiB of each, as much as the reference writer needs, is kept for the
///             next ones until Shrink().
/// Errors:     all are final, because the stream cannot be trusted any more. Blocks before the
///             error have already been passed on.
/// Source:     github.com/klauspost/compress/s2, reader.go; Snappy's framing_format.txt.
class Reader {
 public:
  /// Receives decoded bytes, at least one. They are borrowed until it returns.
  using Sink = absl::FunctionRef<void(std::string_view decoded)>;

  /// Decodes all blocks that `bytes` complete, one at a time and in order.
  ///
  /// The stream must begin with the identifier of S2 or Snappy, which may be repeated. Skippable
  /// chunks are skipped. Returns an error for a chunk with a reserved type, for one that is too
  /// short or too long, and for a block that is corrupt, too large or has a different checksum.
  /// After that every call returns an error.
  absl::Status Read(std::string_view bytes, Sink sink);
  /// The same, but returns after the first decoded block, because few bytes can decode to many.
  /// Removes the processed bytes from the front of `bytes`.
  absl::Status ReadSome(std::string_view& bytes, Sink sink);

  /// Whether all input is decoded. If the stream ends while this is false, it was truncated.
  bool at_chunk_end() const { return !in_body_ && header_filled_ == 0; }

  /// The input that brings a new reader to the present state. REQUIRES: there was no error.
  std::string Unfinished() const;

  /// Makes larger chunks and blocks errors, for a peer that is not trusted yet.
  void Limit(size_t bytes_max) { bytes_max_ = bytes_max; }

  bool holds_memory() const { return partial_.capacity() + block_.capacity() > 0; }
  /// Frees unused memory.
  void Shrink();

 private:
  /// A growing buffer.
  class Buffer {
   public:
    char* data() const { return bytes_.get(); }
    size_t capacity() const { return capacity_; }
    /// Ensures room for `bytes` in total and preserves the first `kept_bytes`.
    void Reserve(size_t bytes, size_t kept_bytes);
    void Free();

   private:
    std::unique_ptr<char[]> bytes_;
    size_t capacity_ = 0;
  };

  absl::Status ReadHeader(std::string_view& bytes);
  absl::Status BeginChunk(uint8_t type, size_t body_bytes);
  absl::Status ReadBody(std::string_view& bytes, Sink sink);
  void Keep(std::string_view piece);
  absl::Status EndChunk(std::string_view body, Sink sink);
  absl::Status ReadIdentifier(std::string_view body);
  absl::Status ReadBlock(std::string_view block, uint32_t checksum, Sink sink);

  absl::Status status_;
  uint8_t header_[4] = {};
  uint8_t header_filled_ = 0;
  bool in_body_ = false;
  bool identified_ = false;  // the first chunk of the stream has arrived
  uint8_t type_ = 0;         // of the present chunk
  size_t body_bytes_ = 0;
  size_t body_filled_ = 0;  // number of received bytes, in partial_ unless they are skipped
  size_t block_bytes_max_ = kBlockBytesMax;
  size_t bytes_max_ = SIZE_MAX;
  Buffer partial_;  // a body that arrives in several pieces
  Buffer block_;
};

}  // namespace martlet::s2
