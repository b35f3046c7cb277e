#include "jetstream/offload/shard_offload.h"

#include <algorithm>
#include <string>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/offload_plan.h"
#include "jetstream/offload/offload_settings.h"
#include "jetstream/strands.h"
#include "store/store_format.h"

namespace martlet::jetstream {
namespace {

constexpr size_t kReadThreads = 24;
constexpr size_t kUpkeepThreads = 4;
constexpr size_t kCleanupThreads = 4;

}  // namespace

ShardOffload::ShardOffload(EngineContext& engine)
    : reads(engine.settings.options.offload, kReadThreads),
      uploads(engine.settings.options.offload, kUploadsMax),
      upkeep(engine.settings.options.offload, kUpkeepThreads),
      cleanup(engine.settings.options.offload, kCleanupThreads),
      watch(engine, upkeep),
      cache(engine, reads),
      remover(engine),
      rebuilder(engine),
      engine_(engine),
      started_ns_(engine.host.Now()) {}

ApiError ShardOffload::Admit(const StreamConfig& config, const StreamConfig* stored) const {
  // Earlier releases have accepted any key.
  if (stored != nullptr && stored->metadata == config.metadata &&
      !CheckOffloadKeys(*stored).empty())
    return {};
  if (std::string wrong = CheckOffloadKeys(config); !wrong.empty())
    return InvalidStream(std::move(wrong));
  if (!config.offloads() || (stored != nullptr && stored->offloads())) return {};
  const std::string lacking =
      engine_.settings.options.offload.url.empty()
          ? (engine_.cluster != nullptr ? engine_.settings.server_name : "this server")
          : engine_.registry->ServersWithoutBucket(engine_);
  if (lacking.empty()) return {};
  return InvalidStream(absl::StrCat(
      kOffloadAfterKey, " needs the block jetstream.offload on all servers; it is missing on ",
      lacking));
}

bool ShardOffload::RaiseFormat() {
  const store::Format wanted = needed_format_;  // it may rise while the disk works
  if (format_ < wanted && engine_.disk != nullptr && store::RaiseFormat(*engine_.disk, wanted))
    format_ = std::max(format_, wanted);
  return format_ >= wanted;
}

void ShardOffload::ExpectFolder(const OffloadFolder& folder) {
  if (folder.has_object_keys) needed_format_ = store::Format::kDataKeys;
}

// That file is never written.
uint64_t ShardOffload::StoreIdentity() {
  if (identity_ == 0 && engine_.disk != nullptr)
    identity_ = engine_.disk->Versions({"lock"}).front() >> 1U;
  return identity_;
}

void ShardOffload::Apply(const OffloadChange& change, OffloadState& state) {
  ExpectFolder(change.folder);
  state.Apply(change, StoreIdentity(), change.time_ns > started_ns_);
}

void ShardOffload::InBackground(std::function<void()> work) {
  if (engine_.closes) return;
  engine_.strands->Of({}, kOffloadStrand).Post([work = std::move(work)](Strand&) { work(); });
}

uint64_t ShardOffload::NewId() { return engine_.random.Next() >> 1U | 1U; }

uint64_t ShardOffload::NewOwner() { return NewId() >> 32U | 1U; }

// Only 32 bits are random, so a large stream would get one twice.
uint64_t ShardOffload::NewFileId(const OffloadState& state) {
  for (;;) {
    const uint64_t id = UploadId(state.folder().manifest.value().owner, engine_.random.Next());
    if (std::ranges::count(state.objects(), id, &OffloadObject::id) == 0) return id;
  }
}

OffloadFolder ShardOffload::NewFolder() {
  constexpr size_t kNameBytes = 16;
  OffloadFolder folder = {RandomHex(kNameBytes), NewObjectKey(), {NewId()}};
  folder.manifest = {.owner = NewOwner(), .next = NewId()};
  return folder;
}

size_t ShardOffload::ObjectBytes() const {
  return UploadLimits::Of(engine_.settings.block_bytes, 0, UploadBytes(), 1).most_bytes;
}

size_t ShardOffload::ObjectsInMemory() const {
  return UploadLimits::Of(engine_.settings.block_bytes, 0, UploadBytes(), kUploadsMax).objects;
}

size_t ShardOffload::UploadBytes() const {
  const base::MemoryGuard& memory = engine_.host.Memory();
  if (memory.limit_bytes() == 0) return SIZE_MAX;
  return memory.limit_bytes() / (memory.is_short() ? 32 : 8) / engine_.directory.shards();
}

}  // namespace martlet::jetstream
