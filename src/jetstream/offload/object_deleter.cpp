#include "jetstream/offload/object_deleter.h"

#include <algorithm>
#include <cstddef>

#include <absl/status/statusor.h>

#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {
namespace {

// The stream may have written further generations since the job was made. Another copy cannot have
// done so, because only a grant interrupts a line of generations, and that changes `base`.
absl::StatusOr<bool> MayStillDelete(bucket::Bucket& bucket, const OffloadFolder& folder) {
  const ManifestRecord& own = folder.manifest.value();
  StoredHead stored;
  if (absl::Status got = ReadHead(bucket, folder.name, stored); !got.ok()) return got;
  return stored.IsOwnedBy(own) || (IsSuccessor(own, stored.head) && !stored.head.is_granted &&
                                   stored.head.base <= own.number);
}

}  // namespace

void ObjectDeleter::Work(bool may_delete) {
  if (job_ != nullptr && job_->is_done()) Conclude();
  if (state().removals().empty()) retry_ = {};
  // A start must not find the object in its checkpoint, which is all that a rebuild has.
  if (job_ != nullptr || !may_delete || !state().is_saved() || !IsDue(retry_.not_before_ms)) return;
  const std::vector<std::string> names = NextNames();
  if (names.empty()) return;
  outcome_ = std::make_shared<Outcome>();
  job_ = std::make_unique<BucketJob>(
      context_.engine, shard_.cleanup,
      [folder = state().folder(), names, outcome = outcome_](bucket::Bucket& bucket) {
        const absl::StatusOr<bool> may = MayStillDelete(bucket, folder);
        if (!may.ok() || !*may) return may.status();
        return DeleteAll(bucket, folder.name, names, [&](const std::string& name, bool is_gone) {
          outcome->last_tried = name;
          if (is_gone) outcome->deleted.push_back(name);
        });
      },
      [this] { context_.WantWork(); });
}

std::vector<std::string> ObjectDeleter::NextNames() const {
  const std::vector<std::string>& all = state().removals();
  const auto begin = static_cast<size_t>(std::ranges::upper_bound(all, last_tried_) - all.begin());
  std::vector<std::string> names;
  for (size_t at = 0; at < all.size() && names.size() < kNamesInJob; ++at) {
    const std::string& name = all[(begin + at) % all.size()];
    if (!deleted_.contains(name)) names.push_back(name);
  }
  return names;
}

void ObjectDeleter::Conclude() {
  constexpr uint64_t kOwnerRetryMs = 2000;
  deleted_.insert(outcome_->deleted.begin(), outcome_->deleted.end());
  if (!outcome_->last_tried.empty()) last_tried_ = outcome_->last_tried;
  if (!job_->error().empty()) {
    retry_.Fail(job_->error(), now_ms());
  } else {
    retry_ = {};
    // The leader will soon report that the folder is not its own.
    if (outcome_->deleted.empty()) retry_.not_before_ms = now_ms() + kOwnerRetryMs;
  }
  job_.reset();
}

bool ObjectDeleter::has_finished() const {
  constexpr size_t kNamesInChange = 1024;
  return !deleted_.empty() && (job_ == nullptr || deleted_.size() >= kNamesInChange);
}

std::vector<std::string> ObjectDeleter::TakeDeleted() {
  std::vector<std::string> names(deleted_.begin(), deleted_.end());
  deleted_.clear();
  return names;
}

}  // namespace martlet::jetstream
