#include "delivery/chunk_pool.h"

#include <new>
#include <utility>

#include "base/check.h"

namespace martlet::delivery {

ChunkPool::~ChunkPool() {
  if (filling_ != nullptr) filling_->Release();
  FreeKept();
}

void ChunkPool::Trim() {
  copy_ = base::BufferRef(nullptr);
  // Somebody else who keeps the block will want what is written into it next to lie there, too.
  if (filling_ != nullptr && filling_->keepers == 1) std::exchange(filling_, nullptr)->Release();
  FreeKept();
}

void ChunkPool::FreeKept() {
  for (Chunk*& first : free_) {
    while (first != nullptr) ::operator delete(std::exchange(first, first->next));
  }
  while (free_blocks_ != nullptr) {
    ::operator delete(std::exchange(free_blocks_, free_blocks_->next));
  }
  taken_bytes_ -= kept_bytes();
  kept_bytes_ = kept_blocks_ = 0;
}

Chunk* ChunkPool::Get(size_t bytes) {
  Chunk* chunk = GetOfSize(bytes);
  chunk->bytes = reinterpret_cast<char*>(chunk + 1);
  return chunk;
}

Chunk* ChunkPool::Show(std::string_view bytes, base::KeptMemory& memory) {
  Chunk* chunk = GetOfSize(0);
  chunk->bytes = const_cast<char*>(bytes.data());  // never written: a chunk that shows has no room
  chunk->shown = &memory;
  chunk->size = static_cast<uint32_t>(bytes.size());
  memory.KeepWaiting(taken_bytes_);
  return chunk;
}

Chunk* ChunkPool::GetOfSize(size_t bytes) {
  CHECK(bytes < UINT32_MAX - sizeof(Chunk));
  auto capacity = static_cast<uint32_t>(bytes);
  for (size_t i = 0; i < kSizes.size(); ++i) {
    if (kSizes[i] - sizeof(Chunk) < bytes) continue;
    capacity = kSizes[i] - static_cast<uint32_t>(sizeof(Chunk));
    Chunk* chunk = free_[i];
    if (chunk == nullptr) break;
    free_[i] = chunk->next;
    kept_bytes_ -= kSizes[i];
    return new (chunk) Chunk{.capacity = capacity};
  }
  taken_bytes_ += sizeof(Chunk) + capacity;
  return new (::operator new(sizeof(Chunk) + capacity)) Chunk{.capacity = capacity};
}

void ChunkPool::Put(Chunk* chunk) {
  if (chunk->shown != nullptr) chunk->shown->ReleaseWaiting(taken_bytes_);
  const size_t bytes = sizeof(Chunk) + chunk->capacity;
  for (size_t i = 0; i < kSizes.size(); ++i) {
    if (kSizes[i] != bytes || kept_bytes_ + bytes > kKeptBytesMax) continue;
    chunk->next = free_[i];
    free_[i] = chunk;
    kept_bytes_ += bytes;
    return;
  }
  taken_bytes_ -= bytes;
  ::operator delete(chunk);
}

SharedBlock& ChunkPool::BlockFor(size_t bytes) {
  if (filling_ != nullptr) {
    if (filling_->room() >= bytes) return *filling_;
    filling_->Release();
  }
  filling_ = &MakeBlock(bytes);
  return *filling_;
}

// Memory comes again with other bytes in it, so these are compared: that is cheaper than to write
// them.
base::KeptText& ChunkPool::CopyOf(std::string_view bytes) {
  auto* last = static_cast<base::KeptText*>(copy_.get());
  if (last != nullptr && last->text == bytes) return *last;
  auto* copy = new base::KeptText(std::string(bytes));
  copy_ = base::BufferRef(copy);
  return *copy;
}

SharedBlock& ChunkPool::MakeBlock(size_t bytes) {
  constexpr size_t kUsualBytes = kBlockBytes - sizeof(SharedBlock);
  if (bytes <= kUsualBytes && free_blocks_ != nullptr) {
    SharedBlock* block = free_blocks_;
    free_blocks_ = block->next;
    --kept_blocks_;
    block->size = 0;
    block->Keep();
    return *block;
  }
  CHECK(bytes < UINT32_MAX - sizeof(SharedBlock));
  const size_t capacity = bytes <= kUsualBytes ? kUsualBytes : bytes;
  taken_bytes_ += sizeof(SharedBlock) + capacity;
  auto* block = new (::operator new(sizeof(SharedBlock) + capacity))
      SharedBlock(*this, static_cast<uint32_t>(capacity));
  block->unused = [](base::KeptMemory& self) {
    auto& unused = static_cast<SharedBlock&>(self);
    unused.pool.TakeBack(unused);
  };
  block->Keep();
  return *block;
}

void ChunkPool::TakeBack(SharedBlock& block) {
  constexpr size_t kUsualBytes = kBlockBytes - sizeof(SharedBlock);
  if (block.capacity != kUsualBytes || kept_blocks_ >= kKeptBlocksMax) {
    taken_bytes_ -= sizeof(SharedBlock) + block.capacity;
    ::operator delete(&block);
    return;
  }
  block.next = free_blocks_;
  free_blocks_ = &block;
  ++kept_blocks_;
}

}  // namespace martlet::delivery
