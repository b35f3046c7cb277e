#include "jetstream/offload/chunk_cache.h"

#include <algorithm>

#include <absl/status/status.h>

#include "jetstream/engine_context.h"
#include "jetstream/offload/listed_folder.h"

namespace martlet::jetstream {
namespace {

// Without these, more readers than chunks fit would take them from each other before any is read.
constexpr uint64_t kKeptUnreadMs = 1000;
constexpr uint64_t kKeptAfterUseMs = 20;
constexpr uint64_t kUnusedPartMs = 10'000;

absl::Status FetchPart(bucket::Bucket& bucket, const OffloadFolder& folder,
                       const OffloadObject& object, const ChunkPlace& place,
                       ChunkCache::Content& into) {
  const std::string name = folder.name + "/" + ObjectName(object);
  std::string sealed;
  if (absl::Status got = bucket.Get(name, place.offset, place.bytes, sealed); !got.ok()) return got;
  const bool is_whole = place.last == 0 ? OpenIndex(folder.key, object, sealed, into.index)
                                        : OpenChunk(folder.key, object, place, sealed, into.chunk);
  return is_whole ? absl::OkStatus() : absl::DataLossError("object " + name + " is damaged");
}

}  // namespace

size_t ChunkCache::capacity() const {
  const base::MemoryGuard& memory = engine_.host.Memory();
  auto bytes = static_cast<uint64_t>(engine_.settings.options.offload.cache_bytes);
  if (memory.limit_bytes() != 0)
    bytes = std::min(bytes, memory.limit_bytes() / (memory.is_short() ? 32 : 6));
  return bytes / engine_.directory.shards();
}

ChunkCache::Found ChunkCache::Get(const OffloadFolder& folder, const OffloadObject& object,
                                  const ChunkPlace* place, const Waiter& waiter) {
  constexpr size_t kIndexBytes = 4096;
  const ChunkPlace where = place != nullptr ? *place
                                            : ChunkPlace{0, object.bytes - object.index_bytes,
                                                         object.index_bytes, kIndexBytes};
  const Key key = {folder.name, object.id, where.offset};
  const uint64_t now = engine_.timers.now();
  if (const auto found = parts_.find(key); found != parts_.end() && found->second.job->is_done()) {
    Part& part = found->second;
    if (part.job->error().empty()) {
      part.kept_until_ms = now + (place == nullptr ? kKeptUnreadMs : kKeptAfterUseMs);
      by_use_.splice(by_use_.end(), by_use_, part.use);
      return {part.content};
    }
    if (now < part.kept_until_ms) return {nullptr, part.job->error()};
    Evict(part.use);
  }
  if (!parts_.contains(key)) {
    if ((waiter == nullptr && fetching_bytes_ > capacity() / 2) || !MakeRoom(where.plain_bytes))
      return {};
    Part& part = parts_[key];
    part.bytes = where.plain_bytes;
    bytes_ += part.bytes;
    fetching_bytes_ += part.bytes;
    part.job = std::make_unique<BucketJob>(
        engine_, workers_,
        [=, into = part.content](bucket::Bucket& bucket) {
          return FetchPart(bucket, folder, object, where, *into);
        },
        [this, key] { OnFetched(key); });
  }
  if (waiter != nullptr) parts_[key].waiter = waiter;
  return {};
}

bool ChunkCache::MakeRoom(size_t bytes) {
  const size_t room = capacity() - std::min(bytes, capacity() / 2);
  for (auto use = by_use_.begin(); use != by_use_.end() && bytes_ > room;)
    use = engine_.timers.now() >= parts_[*use].kept_until_ms ? Evict(use) : std::next(use);
  return bytes_ <= room;
}

std::list<ChunkCache::Key>::iterator ChunkCache::Evict(std::list<Key>::iterator use) {
  bytes_ -= parts_.extract(*use).mapped().bytes;
  return by_use_.erase(use);
}

void ChunkCache::OnFetched(const Key& key) {
  Part& part = parts_[key];
  const Waiter waiter = part.waiter.lock();
  fetching_bytes_ -= part.bytes;
  part.use = by_use_.insert(by_use_.end(), key);
  part.kept_until_ms = engine_.timers.now() + (waiter != nullptr ? kKeptUnreadMs : kKeptAfterUseMs);
  if (!timer_.armed()) engine_.timers.Arm(timer_, kUnusedPartMs);
  if (waiter != nullptr) (*waiter)();
}

void ChunkCache::DropUnused() {
  while (!by_use_.empty() &&
         engine_.timers.now() >= parts_[by_use_.front()].kept_until_ms + kUnusedPartMs)
    Evict(by_use_.begin());
  if (!by_use_.empty()) engine_.timers.Arm(timer_, kUnusedPartMs);
}

}  // namespace martlet::jetstream
