// The parts of objects that a shard has fetched, or is fetching.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <tuple>

#include "base/timer_wheel.h"
#include "jetstream/offload/bucket_job.h"
#include "jetstream/offload/object_format.h"

namespace martlet::jetstream {

/// Thread: that of the engine. No call waits.
/// Bound:  capacity(), with what is on its way, or else one chunk. Further readers ask again later.
class ChunkCache {
 public:
  /// A worker fills one of the two.
  struct Content {
    ObjectIndex index;
    ObjectChunk chunk;
    bool is_damaged = false;
  };
  struct Found {
    std::shared_ptr<const Content> content = {};  // null: not yet, or there is an error
    std::string error = {};
  };

  using Waiter = std::shared_ptr<std::function<void()>>;

  ChunkCache(EngineContext& engine, bucket::Workers& workers)
      : engine_(engine), workers_(workers) {}

  ~ChunkCache();

  /// A quarter of `cache` is divided among the shards, and the rest goes to those that need it.
  size_t capacity() const;
  /// A chunk, or without a `place` the index. It begins to fetch what it lacks, and then calls
  /// `waiter` if that still exists. It may be null.
  Found Get(const OffloadFolder& folder, const OffloadObject& object, const ChunkPlace* place,
            const Waiter& waiter);
  /// Fetches those of these adjacent chunks that it lacks, in few requests. It leaves room for
  /// others.
  void ReadAhead(const OffloadFolder& folder, const OffloadObject& object,
                 std::span<const ChunkPlace> places);

 private:
  using Key = std::tuple<std::string, uint64_t, uint64_t>;  // folder, object and offset
  struct Part {
    std::shared_ptr<Content> content = std::make_shared<Content>();
    std::shared_ptr<BucketJob> job;  // adjacent parts may share one

    Waiter::weak_type waiter;  // a folder has one reader
    size_t bytes = 0;
    uint64_t kept_until_ms = 0;
    std::list<Key>::iterator use;  // once the job is done
  };

  size_t TotalBytes() const;
  void SetBytes(size_t bytes);
  bool MakeRoom(size_t bytes);
  bool Fetch(const OffloadFolder& folder, const OffloadObject& object,
             std::span<const ChunkPlace> places);
  std::list<Key>::iterator Evict(std::list<Key>::iterator use);
  void OnFetched(const Key& key);
  void DropUnused();

  EngineContext& engine_;
  bucket::Workers& workers_;
  std::map<Key, Part> parts_;
  std::list<Key> by_use_;
  size_t bytes_ = 0;
  size_t fetching_bytes_ = 0;
  int64_t borrowed_ = 0;
  base::Timer timer_ = base::Timer::Bind<&ChunkCache::DropUnused>(this);
};

}  // namespace martlet::jetstream
