// What a connection still has to send.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <sys/uio.h>

#include "delivery/chunk_pool.h"
#include "handover/fields.h"

namespace martlet::delivery {

/// Bytes in a block that several connections send. Each holder keeps the block alive.
struct SharedBytes {
  SharedBlock* block = nullptr;
  uint32_t begin = 0;
  uint32_t bytes = 0;

  std::string_view view() const { return {block->data() + begin, bytes}; }
};

/// A queue of bytes in chunks of the shard's pool. Empty, it owns no memory.
///
/// Appending goes on while the front is lent to the kernel: it never moves or changes bytes that
/// are already there.
///
/// Thread:     its shard's, always.
/// Invariants: bytes leave in the order of appending; pending_bytes() counts what was appended and
///             not yet consumed, lent or not.
/// Bound:      none of its own: the session compares pending_bytes() with max_pending and closes.
class Outbound {
 public:
  explicit Outbound(ChunkPool& pool) : pool_(pool) {}
  ~Outbound() { Clear(); }
  Outbound(const Outbound&) = delete;
  Outbound& operator=(const Outbound&) = delete;

  size_t pending_bytes() const { return pending_bytes_; }
  bool empty() const { return pending_bytes_ == 0; }

  /// What Reserve() gives without taking more memory.
  size_t room() const { return back_ == nullptr ? 0 : back_->room(); }

  /// Returns contiguous room for `bytes`; Commit() appends the part that was written.
  char* Reserve(size_t bytes) {
    if (back_ == nullptr || back_->room() < bytes) [[unlikely]]
      Grow(bytes);
    return back_->data() + back_->size;
  }
  void Commit(size_t bytes) {
    back_->size += static_cast<uint32_t>(bytes);
    pending_bytes_ += bytes;
  }

  /// Copies; a long text may end up in several chunks.
  void Append(std::string_view bytes);

  /// References the block's bytes if that saves work: they continue the last chunk's view, the
  /// queue is empty, or they are many. Otherwise copies them, because scattered small pieces would
  /// fragment sends and hold many blocks.
  void AppendShared(const SharedBytes& shared) {
    if (!Extend(shared.view(), *shared.block)) AppendSharedElsewhere(shared);
  }

  /// References bytes without copying, and retains their memory until they are sent.
  void AppendShown(std::string_view bytes, base::KeptMemory& memory) {
    if (Extend(bytes, memory)) return;
    Link(pool_.Show(bytes, memory));
    pending_bytes_ += bytes.size();
  }

  ChunkPool& pool() { return pool_; }

  /// The pieces to send next, at most `parts.size()` of them and about `bytes_max`; returns how
  /// many. They stay where they are until Consume() or Clear().
  size_t Gather(std::span<iovec> parts, size_t bytes_max) const;

  /// `bytes` of the front have been sent.
  void Consume(size_t bytes);
  /// Moves all of it into a row of texts. Not while a part is lent.
  [[gnu::cold]] void Export(handover::Writer& out);

  /// Drops everything. Not while a part is lent.
  void Clear();

 private:
  void Grow(size_t bytes);
  // Extends the last chunk's view if the bytes directly follow it.
  bool Extend(std::string_view bytes, const base::KeptMemory& memory) {
    if (back_ == nullptr || back_->shown != &memory || back_->bytes + back_->size != bytes.data()) {
      return false;
    }
    back_->size += static_cast<uint32_t>(bytes.size());
    pending_bytes_ += bytes.size();
    return true;
  }
  void Link(Chunk* chunk);
  void AppendSharedElsewhere(const SharedBytes& shared);

  ChunkPool& pool_;
  Chunk* front_ = nullptr;
  Chunk* back_ = nullptr;
  size_t pending_bytes_ = 0;
};

}  // namespace martlet::delivery
