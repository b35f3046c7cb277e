#include "jetstream/offload/offload_steps.h"

#include <utility>

#include "jetstream/group_member.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

bool OffloadSteps::Begin(OffloadRetry& retry) {
  if (!IsDue(retry.not_before_ms)) return false;
  retry_ = &retry;
  has_erased_ = false;
  context_.WantWork();
  return true;
}

void OffloadSteps::Fail(std::string why) {
  retry_->Fail(std::move(why), now_ms());
  WakeAt(std::exchange(retry_, nullptr)->not_before_ms);
  then_ = nullptr;
  job_.reset();
  upload_.reset();
}

bool OffloadSteps::IsActionDone() {
  if ((job_ != nullptr && !job_->is_done()) || (upload_ != nullptr && !upload_->Continue()))
    return false;
  if (job_ != nullptr && !job_->error().empty()) Fail(job_->error());
  if (upload_ != nullptr && !upload_->error().empty()) Fail(upload_->error());
  job_.reset();
  return state().changes() >= awaited_changes_;
}

bool OffloadSteps::Continue() {
  if (!is_busy()) return false;
  while (then_) {
    if (!IsActionDone()) return false;
    if (then_) std::exchange(then_, nullptr)();
  }
  if (is_busy()) *std::exchange(retry_, nullptr) = {};
  return true;
}

void OffloadSteps::Call(bucket::Workers::Run run, Then then) {
  overdue_at_ms_ = UINT64_MAX;
  job_ = std::make_unique<BucketJob>(context_.engine, shard_.upkeep, std::move(run),
                                     [this] { context_.WantWork(); });
  then_ = std::move(then);
}

void OffloadSteps::List(const std::string& folder, const std::string& prefix,
                        std::function<void(const Names&)> then) {
  const auto names = std::make_shared<Names>();
  Call([=](bucket::Bucket& bucket) { return bucket.List(folder, prefix, *names); },
       [names, then = std::move(then)] { then(*names); });
  ExpectSoon(prefix.empty() ? state().objects().size() : 0);
}

void OffloadSteps::ExpectSoon(uint64_t more_ms) {
  constexpr uint64_t kSoonMs = 5000;
  overdue_at_ms_ = now_ms() + kSoonMs + more_ms;
}

void OffloadSteps::Record(OffloadChange change, Then then) {
  change.time_ns = context_.now();
  then_ = std::move(then);
  shard_.ExpectFolder(change.folder);
  if (!shard_.RaiseFormat()) return Fail(context_.disk->error());
  if (context_.member != nullptr) {
    awaited_changes_ = state().changes() + 1;
    return context_.member->Propose(change);
  }
  StreamStorage& storage = context_.stream->storage();
  const auto save = [&] {
    shard_.Apply(change, state());
    return storage.SaveOffload();
  };
  // A crash must not give the sequences of an object to other messages.
  if (!SyncPlainLog() ||
      !(change.folder.name.empty() ? shard_.remover.AddAround(state(), storage.files()->id(), save)
                                   : save()))
    Fail(context_.disk->error());
}

void OffloadSteps::Upload(std::vector<UploadRange> ranges,
                          std::function<void(std::vector<OffloadObject>)> then) {
  upload_ = std::make_unique<ObjectUpload>(context_, reader_, std::move(ranges));
  then_ = [this, then = std::move(then)] { then(std::exchange(upload_, nullptr)->Objects()); };
}

void OffloadSteps::OnErased(uint64_t sequence) {
  if (upload_ != nullptr) has_erased_ |= upload_->OnErased(sequence);
}

}  // namespace martlet::jetstream
