// What the offloaded streams of a shard share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>

#include "bucket/workers.h"
#include "jetstream/api_error.h"
#include "jetstream/offload/bucket_watch.h"
#include "jetstream/offload/chunk_cache.h"
#include "jetstream/offload/folder_remover.h"
#include "jetstream/offload/stub_rebuilder.h"
#include "store/store_format.h"

namespace martlet::jetstream {

struct Context;
struct StreamConfig;

/// It starts no thread and touches no file before a stream needs that.
///
/// Ownership: its engine's; it outlives the strands.
class ShardOffload {
 public:
  static constexpr size_t kUploadsMax = 4;

  explicit ShardOffload(EngineContext& engine);

  /// For a configuration that a client asks for. `stored` may be null.
  ApiError Admit(const StreamConfig& config, const StreamConfig* stored) const;
  /// Before a stub or an OffloadRecord is stored. False: the disk says why.
  bool RaiseFormat();
  /// Later calls of RaiseFormat() cover what this folder needs. Apply() calls it.
  void ExpectFolder(const OffloadFolder& folder);
  /// Another one in a store that was copied file by file. 0: the disk does not tell.
  uint64_t StoreIdentity();
  /// OffloadState::Apply() in this run of this store.
  void Apply(const OffloadChange& change, OffloadState& state);
  /// For work on the disk that no stream should wait for, in order.
  void InBackground(std::function<void()> work);
  /// Not 0, and JSON can hold it.
  uint64_t NewId();
  /// For a ManifestRecord.
  uint64_t NewOwner();
  /// For an upload into that folder, which has a manifest.
  uint64_t NewFileId(const OffloadState& state);
  OffloadFolder NewFolder();
  /// The size of a full object, and of the messages for which one file has stubs.
  size_t ObjectBytes() const;
  /// How many of those a restore or an attach may hold.
  size_t ObjectsInMemory() const;
  /// What uploads may hold in memory.
  size_t UploadBytes() const;

  // Separate, so that no replay, upload, deletion or check of an object delays a manifest.
  bucket::Workers reads;
  bucket::Workers uploads;
  bucket::Workers upkeep;
  bucket::Workers cleanup;
  BucketWatch watch;
  ChunkCache cache;
  FolderRemover remover;
  StubRebuilder rebuilder;
  /// The first of these streams has the memory for uploads.
  std::list<Context*> uploaders;
  /// How many streams have the bodies of a block in memory for a recall.
  size_t restoring = 0;
  size_t parked_gets = 0;

 private:
  EngineContext& engine_;
  const int64_t started_ns_;
  uint64_t identity_ = 0;
  store::Format format_ = store::Format::kPlain;  // the store has at least this one
  store::Format needed_format_ = store::Format::kOffloaded;
};

}  // namespace martlet::jetstream
