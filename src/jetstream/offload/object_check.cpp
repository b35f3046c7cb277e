#include "jetstream/offload/object_check.h"

#include <algorithm>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/object_scan.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kFirstCheckMs = 5000;
constexpr uint64_t kCheckAgainMs = 5000;

}  // namespace

ObjectCheck::ObjectCheck(Context& context)
    : OffloadPart(context), round_at_ms_(now_ms() + kFirstCheckMs) {}

void ObjectCheck::Suspect(const std::vector<OffloadObject>& objects) {
  for (const OffloadObject& object : objects) doubts_.try_emplace(object.first, Doubt{object.id});
  if (!objects.empty()) context_.WantWork();
}

void ObjectCheck::Work() {
  if (job_ != nullptr && job_->is_done()) Conclude();
  if (job_ != nullptr) return;
  const OffloadObject* object = NextDoubt();
  if (object == nullptr) object = NextInRound();
  if (object == nullptr) return;
  checked_ = *object;
  outcome_ = std::make_shared<absl::Status>(absl::UnavailableError("not read"));
  job_ = std::make_unique<BucketJob>(
      context_.engine, shard_.cleanup,
      [folder = state().folder(), own = checked_, outcome = outcome_](bucket::Bucket& bucket) {
        return *outcome = ScanObject(bucket, folder, own, [](const store::StoredMessage&) {});
      },
      [this] { context_.WantWork(); });
}

const OffloadObject* ObjectCheck::NextDoubt() {
  while (!doubts_.empty() && IsDue(doubts_at_ms_)) {
    auto doubt = doubts_.upper_bound(last_doubt_);
    if (doubt == doubts_.end()) doubt = doubts_.begin();
    last_doubt_ = doubt->first;
    const OffloadObject* const object = state().Find(doubt->first);
    if (object != nullptr && object->id == doubt->second.id) return object;
    doubts_.erase(doubt);
  }
  return nullptr;
}

const OffloadObject* ObjectCheck::NextInRound() {
  const std::vector<OffloadObject>& objects = state().objects();
  if (objects.empty() || !IsDue(round_at_ms_)) return nullptr;
  auto object = std::ranges::lower_bound(objects, next_, {}, &OffloadObject::first);
  if (next_ == 0) object += context_.random.Below(static_cast<uint32_t>(objects.size()));
  if (object == objects.end()) object = objects.begin();
  next_ = object->last + 1;
  // A stream that grows must not keep the long pause of its first object.
  constexpr uint64_t kPauseMaxMs = uint64_t{24} * 3'600'000;
  round_at_ms_ = now_ms() + std::min(kRoundMs / objects.size(), kPauseMaxMs);
  return &*object;
}

void ObjectCheck::Conclude() {
  job_.reset();
  const bool is_doubted = doubts_.contains(checked_.first);
  // Without a later commit, a missing object may be one that a newer leader has deleted.
  if (absl::IsDataLoss(*outcome_) || (is_doubted && absl::IsNotFound(*outcome_)))
    doubts_[checked_.first] = {checked_.id, absl::IsNotFound(*outcome_) ? "missing" : "damaged"};
  if (outcome_->ok()) doubts_.erase(checked_.first);
  if (!outcome_->ok()) doubts_at_ms_ = now_ms() + kCheckAgainMs;
}

std::string ObjectCheck::Error() const {
  for (const auto& [first, doubt] : doubts_) {
    const OffloadObject* const object = doubt.fault.empty() ? nullptr : state().Find(first);
    if (object == nullptr || object->id != doubt.id) continue;
    return absl::StrCat(
        "object ", state().folder().name, "/", ObjectName(*object), " is ", doubt.fault,
        ", so its messages cannot be read",
        doubts_.size() > 1 ? absl::StrCat("; ", doubts_.size() - 1, " more may be affected") : "");
  }
  return {};
}

}  // namespace martlet::jetstream
