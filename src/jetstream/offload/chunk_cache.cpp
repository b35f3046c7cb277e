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

absl::Status FetchParts(bucket::Bucket& bucket, const OffloadFolder& folder,
                        const OffloadObject& object, const std::vector<ChunkPlace>& places,
                        const std::vector<std::shared_ptr<ChunkCache::Content>>& into) {
  const uint64_t begin = places.front().offset;
  std::string range;
  if (absl::Status got = bucket.Get(folder.name + "/" + ObjectName(object), begin,
                                    places.back().offset + places.back().bytes - begin, range);
      !got.ok())
    return got;
  for (size_t at = 0; at < places.size(); ++at) {
    const ChunkPlace& place = places[at];
    const std::string_view sealed =
        std::string_view(range).substr(place.offset - begin, place.bytes);
    into[at]->is_damaged = place.last == 0
                               ? !OpenIndex(folder.key, object, sealed, into[at]->index)
                               : !OpenChunk(folder.key, object, place, sealed, into[at]->chunk);
  }
  return absl::OkStatus();
}

}  // namespace

ChunkCache::~ChunkCache() {
  if (borrowed_ != 0) engine_.directory.totals().borrowed_cache -= borrowed_;
}

size_t ChunkCache::TotalBytes() const {
  const base::MemoryGuard& memory = engine_.host.Memory();
  const auto bytes = static_cast<uint64_t>(engine_.settings.options.offload.cache_bytes);
  return memory.limit_bytes() == 0
             ? bytes
             : std::min(bytes, memory.limit_bytes() / (memory.is_short() ? 32 : 6));
}

size_t ChunkCache::capacity() const {
  const size_t quarter = TotalBytes() / 4;
  const auto of_others = static_cast<size_t>(engine_.directory.totals().borrowed_cache - borrowed_);
  return quarter / engine_.directory.shards() + 3 * quarter - std::min(of_others, 3 * quarter);
}

void ChunkCache::SetBytes(size_t bytes) {
  bytes_ = bytes;
  const auto borrowed =
      static_cast<int64_t>(bytes - std::min(bytes, TotalBytes() / 4 / engine_.directory.shards()));
  engine_.directory.totals().borrowed_cache += borrowed - std::exchange(borrowed_, borrowed);
}

ChunkCache::Found ChunkCache::Get(const OffloadFolder& folder, const OffloadObject& object,
                                  const ChunkPlace* place, const Waiter& waiter) {
  constexpr size_t kIndexGrowth = 4;  // in memory
  const ChunkPlace where = place != nullptr
                               ? *place
                               : ChunkPlace{0, object.bytes - object.index_bytes,
                                            object.index_bytes, kIndexGrowth * object.index_bytes};
  const Key key = {folder.name, object.id, where.offset};
  const uint64_t now = engine_.timers.now();
  if (const auto found = parts_.find(key); found != parts_.end() && found->second.job->is_done()) {
    Part& part = found->second;
    const std::string error = part.content->is_damaged ? "object " + folder.name + "/" +
                                                             ObjectName(object) + " is damaged"
                                                       : part.job->error();
    if (error.empty()) {
      part.kept_until_ms = now + (place == nullptr ? kKeptUnreadMs : kKeptAfterUseMs);
      by_use_.splice(by_use_.end(), by_use_, part.use);
      return {part.content};
    }
    if (now < part.kept_until_ms) return {nullptr, error};
    Evict(part.use);
  }
  if ((parts_.contains(key) || Fetch(folder, object, {&where, 1})) && waiter != nullptr)
    parts_[key].waiter = waiter;
  return {};
}

void ChunkCache::ReadAhead(const OffloadFolder& folder, const OffloadObject& object,
                           std::span<const ChunkPlace> places) {
  constexpr size_t kRequestBytes = size_t{4} << 20;
  while (!places.empty() && fetching_bytes_ < capacity() / 2) {
    size_t count = 0;
    for (size_t bytes = 0; count < places.size() && bytes < kRequestBytes &&
                           !parts_.contains({folder.name, object.id, places[count].offset});
         ++count)
      bytes += places[count].plain_bytes;
    if (count > 0 && !Fetch(folder, object, places.first(count))) return;
    places = places.subspan(std::max<size_t>(count, 1));
  }
}

bool ChunkCache::Fetch(const OffloadFolder& folder, const OffloadObject& object,
                       std::span<const ChunkPlace> places) {
  size_t bytes = 0;
  for (const ChunkPlace& place : places) bytes += place.plain_bytes;
  if (!MakeRoom(bytes)) return false;
  SetBytes(bytes_ + bytes);
  fetching_bytes_ += bytes;
  std::vector<Key> keys;
  std::vector<std::shared_ptr<Content>> into;
  for (const ChunkPlace& place : places) {
    Part& part = parts_[keys.emplace_back(folder.name, object.id, place.offset)];
    part.bytes = place.plain_bytes;
    into.push_back(part.content);
    engine_.directory.totals().fetched_bytes += static_cast<int64_t>(place.bytes);
  }
  const auto job = std::make_shared<BucketJob>(
      engine_, workers_,
      [=, own = std::vector(places.begin(), places.end())](bucket::Bucket& bucket) {
        return FetchParts(bucket, folder, object, own, into);
      },
      [this, keys] {
        for (const Key& key : keys) OnFetched(key);
      });
  for (const Key& key : keys) parts_[key].job = job;
  return true;
}

bool ChunkCache::MakeRoom(size_t bytes) {
  const size_t room = capacity() - std::min(bytes, capacity() / 2);
  for (auto use = by_use_.begin(); use != by_use_.end() && bytes_ > room;)
    use = engine_.timers.now() >= parts_[*use].kept_until_ms ? Evict(use) : std::next(use);
  return bytes_ <= room;
}

std::list<ChunkCache::Key>::iterator ChunkCache::Evict(std::list<Key>::iterator use) {
  SetBytes(bytes_ - parts_.extract(*use).mapped().bytes);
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
