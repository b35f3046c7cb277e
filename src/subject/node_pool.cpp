#include "subject/node_pool.h"

#include <cstdint>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/fence.h"  // tells of the thread sanitizer

#if defined(MARTLET_THREAD_SANITIZER) || defined(__SANITIZE_ADDRESS__)
#define MARTLET_NODES_APART 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define MARTLET_NODES_APART 1
#endif
#endif

namespace martlet::subject {
namespace {

#ifdef MARTLET_NODES_APART
constexpr bool kPooled = false;
#else
constexpr bool kPooled = true;
#endif

constexpr size_t kSmallChunk = size_t{32} << 10U;
// From here on chunks are huge pages; before, a few nodes more are not to cost two megabytes.
constexpr size_t kManyBytes = size_t{4} << 20U;

}  // namespace

base::PoolPages NodePool::UsePages(HugePages huge, bool spread) {
  huge_ = huge;
  spread_ = spread;
  return TakeLargeChunk() ? large_chunks_.back().pool() : base::PoolPages{};
}

void* NodePool::Allocate(size_t bytes) {
  if (!kPooled || bytes > kPooledMax) return ::operator new(bytes);
  FreeBlock*& free = free_[(bytes + kGrain - 1) / kGrain];
  if (free == nullptr && (!TakeReturned() || free == nullptr))
    return Cut((bytes + kGrain - 1) / kGrain * kGrain);
  FreeBlock* const block = free;
  free = block->next;
  return block;
}

void NodePool::Free(void* block, size_t bytes) {
  if (!kPooled || bytes > kPooledMax) return ::operator delete(block);
  FreeBlock*& free = free_[(bytes + kGrain - 1) / kGrain];
  free = new (block) FreeBlock{free};
}

void NodePool::GiveBack(void* block, size_t bytes) {
  if (!kPooled || bytes > kPooledMax) return ::operator delete(block);
  DCHECK(bytes >= sizeof(Returned));
  auto* returned = new (block) Returned{returned_.load(std::memory_order_relaxed), bytes};
  while (!returned_.compare_exchange_weak(returned->next, returned, std::memory_order_release,
                                          std::memory_order_relaxed)) {
  }
}

// False when there was nothing.
bool NodePool::TakeReturned() {
  if (returned_.load(std::memory_order_relaxed) == nullptr) return false;
  Returned* block = returned_.exchange(nullptr, std::memory_order_acquire);
  while (block != nullptr) {
    const Returned returned = *block;
    Free(block, returned.bytes);
    block = returned.next;
  }
  return true;
}

void* NodePool::Cut(size_t bytes) {
  if (left_ < bytes) TakeChunk();
  char* const block = cursor_;
  cursor_ += bytes;
  left_ -= bytes;
  return block;
}

// What is left of the chunk before is given up: less than a block.
void NodePool::TakeChunk() {
  if (TakeLargeChunk()) return;
  cursor_ = small_chunks_.emplace_back(std::make_unique_for_overwrite<char[]>(kSmallChunk)).get();
  left_ = kSmallChunk;
  reserved_bytes_ += left_;
}

// False if a small one will do, or if there is no address space.
bool NodePool::TakeLargeChunk() {
  const bool many = reserved_bytes_ >= kManyBytes;
  const HugePages huge = many && huge_ == HugePages::kOff ? HugePages::kTry : huge_;
  if (huge == HugePages::kOff && !spread_) return false;
  base::Pages pages(base::kHugePageBytes, huge);
  if (pages.data() == nullptr) return false;
  if (spread_) pages.SpreadOverNodes();
  cursor_ = large_chunks_.emplace_back(std::move(pages)).data();
  left_ = base::kHugePageBytes;
  reserved_bytes_ += left_;
  return true;
}

}  // namespace martlet::subject
