// A restore that uploads the messages of its backup as they come.
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include "jetstream/offload/bucket_restore.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_keeper.h"
#include "jetstream/offload/offload_settings.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {
namespace {

// The first generation has no objects, and a task of the FolderRemover knows it. So a restore that
// fails or is killed leaves nothing. The second has them all, and the task cannot remove that.
class RestoreUpload final : public BucketRestore {
 public:
  RestoreUpload(Context& context, StreamDraft& draft) : context_(context), draft_(draft) {
    draft_.KeepOnlyStubs([this](const auto& message) { Add(message); });
  }

  absl::StatusOr<bool> IsReady(bool is_last) override {
    if (is_last) Send();
    for (Write& write : writes_) {
      if (absl::Status status = Continue(write); !status.ok()) return status;
      if (write.builder == nullptr) break;  // objects wait for their folder
    }
    while (!writes_.empty() && writes_.front().is_done) {
      Conclude(writes_.front());
      writes_.pop_front();
    }
    if (!is_last) return writes_.size() < uploads_max_;
    if (!writes_.empty()) return false;
    if (!state_.empty() && !std::exchange(is_complete_, true)) {
      OffloadFolder folder = state_.folder();
      folder.manifest.value().next = shard_.NewId();
      WriteManifest(folder);
      return false;
    }
    draft_.set_offload(state_.Record());
    return true;
  }

  void OnFailed() override {
    if (is_complete_) shard_.remover.Add(state_);
  }

 private:
  struct Write {
    bucket::Workers::Run run;
    std::shared_ptr<ObjectBuilder> builder = {};  // null: it is the manifest
    std::unique_ptr<BucketJob> job = {};
    uint64_t failed_at_ms = 0;
    bool is_done = false;
  };

  void Add(const store::StoredMessage& message) {
    if (state_.empty()) {
      WriteManifest(shard_.NewFolder());
      shard_.remover.AddAround(state_, draft_.id(), [] { return true; });
    }
    if (open_ == nullptr) {
      open_ = std::make_shared<ObjectBuilder>(shard_.NewFileId(state_),
                                              context_.settings.block_bytes / 32);
      open_bytes_ = 0;
      draft_.EndStubBlock();
    }
    open_->Add(message);
    open_bytes_ += store::RecordBytes(message);
    // A client waits only some seconds for the answer to a chunk.
    if (open_bytes_ >= shard_.ObjectBytes() / 2) Send();
  }

  void Send() {
    if (open_ == nullptr) return;
    const auto run = [builder = open_, parts = std::make_shared<std::vector<std::string>>(),
                      folder = state_.folder(),
                      compresses =
                          draft_.config().compression == Compression::kS2](bucket::Bucket& bucket) {
      if (parts->empty()) *parts = builder->Seal(folder.key, compresses);
      return bucket.PutVerified(folder.name + "/" + ObjectName(builder->object()), *parts);
    };
    writes_.push_back({run, std::move(open_)});
    context_.WantWork();
  }

  void WriteManifest(const OffloadFolder& folder) {
    state_.Apply({folder}, shard_.StoreIdentity(), /*is_recent=*/true);
    const auto own = std::make_shared<Publication>(
        Publication{{folder.name, folder.key, ""},
                    folder.manifest.value(),
                    DescribeFolder(context_, context_.now(), state_),
                    {ConfigText(draft_.config()), {}, state_.objects()},
                    true});
    writes_.push_back({[own, key = context_.settings.options.key](bucket::Bucket& bucket) {
      own->secrets.wrapping_key = DeriveWrappingKey(key, own->secrets.folder);
      StoredHead found;
      if (absl::Status status = Publish(bucket, *own, found); !status.ok()) return status;
      if (!found.IsOwnedBy(own->record))
        return absl::AbortedError("another copy of this store has changed the folder");
      return HonorsConditions(bucket, own->secrets.folder).status();
    }});
    context_.WantWork();
  }

  // It outlasts a short outage, as a backup does.
  absl::Status Continue(Write& write) {
    constexpr uint64_t kRefusalsMs = 10'000;
    constexpr uint64_t kRetryMs = 250;
    const uint64_t now = context_.timers.now();
    if (write.job != nullptr && write.job->is_done()) {
      const std::string error = std::exchange(write.job, nullptr)->error();
      write.is_done = error.empty();
      if (write.is_done) write.run = nullptr;  // it has the bytes
      if (write.failed_at_ms == 0) write.failed_at_ms = now;
      if (now >= write.failed_at_ms + kRefusalsMs && !write.is_done)
        return absl::UnavailableError("cannot write to the bucket: " + error);
      context_.timers.Arm(timer_, write.is_done ? 0 : kRetryMs);
    } else if (write.job == nullptr && !write.is_done && !timer_.armed()) {
      write.job = std::make_unique<BucketJob>(context_.engine, shard_.uploads, write.run,
                                              [this] { context_.WantWork(); });
    }
    return absl::OkStatus();
  }

  void Conclude(const Write& write) {
    OffloadChange change = {state_.folder()};
    if (write.builder != nullptr) {
      change.added = {write.builder->object()};
    } else {
      const ManifestRecord before = change.folder.manifest.value();
      change.folder.manifest = {before.owner, before.next, before.number + 1, 0, state_.up_to()};
    }
    state_.Apply(change, shard_.StoreIdentity(), /*is_recent=*/true);
  }

  Context& context_;
  ShardOffload& shard_ = *context_.engine.offload;
  StreamDraft& draft_;
  const size_t uploads_max_ = shard_.ObjectsInMemory();
  OffloadState state_;
  std::shared_ptr<ObjectBuilder> open_;
  size_t open_bytes_ = 0;
  std::deque<Write> writes_;
  bool is_complete_ = false;
  Timer timer_ = Timer::Bind<&Context::WantWork>(&context_);
};

}  // namespace

std::unique_ptr<BucketRestore> UploadWhileRestoring(Context& context, StreamDraft& draft) {
  if (OffloadAfterNs(draft.config()) == 0 || context.disk == nullptr) return nullptr;
  return std::make_unique<RestoreUpload>(context, draft);
}

}  // namespace martlet::jetstream
