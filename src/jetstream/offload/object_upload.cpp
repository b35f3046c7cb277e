#include "jetstream/offload/object_upload.h"

#include <algorithm>
#include <utility>

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

ObjectUpload::ObjectUpload(Context& context, OffloadReader& reader, std::vector<UploadRange> ranges)
    : OffloadPart(context),
      reader_(reader),
      ranges_(std::move(ranges)),
      place_(shard_.uploaders.insert(shard_.uploaders.end(), &context)),
      next_(ranges_.front().first) {}

ObjectUpload::~ObjectUpload() {
  shard_.uploaders.erase(place_);
  if (!shard_.uploaders.empty() && !context_.engine.closes) shard_.uploaders.front()->WantWork();
}

bool ObjectUpload::Continue() {
  if (place_ == shard_.uploaders.begin() && packed_ < ranges_.size()) Pack();
  for (const BucketJob& job : jobs_) {
    if (error_.empty()) error_ = job.error();
  }
  if (!error_.empty()) packed_ = ranges_.size();
  return packed_ == ranges_.size() && std::ranges::all_of(jobs_, &BucketJob::is_done);
}

size_t ObjectUpload::RangeOf(uint64_t sequence) const {
  return static_cast<size_t>(std::ranges::lower_bound(ranges_, sequence, {}, &UploadRange::last) -
                             ranges_.begin());
}

bool ObjectUpload::OnErased(uint64_t sequence) {
  if (sequence < ranges_.front().first || sequence >= next_) return false;
  with_erased_.insert(RangeOf(sequence));
  return true;
}

void ObjectUpload::Pack() {
  if (open_ == nullptr)
    open_ = std::make_shared<ObjectBuilder>(NewFileId(), context_.settings.block_bytes / 32);
  const store::MessageLog& own = log();
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (size_t room = SliceBytes(); room > 0; room -= std::min(room, store::RecordBytes(message))) {
    const uint64_t at = own.Next(all, next_);
    if (at == 0 || at > ranges_[packed_].last) {
      Send();
      break;
    }
    if (!context_.stream->Read(at, message)) {
      if (!reader_.is_waiting())
        error_ = absl::StrCat("cannot read message ", at, ": ", context_.disk->error());
      return;
    }
    open_->Add(message);
    next_ = at + 1;
  }
  ContinueSoon();
}

void ObjectUpload::Send() {
  ++packed_;
  if (open_->object().messages == 0) return;
  if (state().folder().has_object_keys) open_->UseOwnKey();
  const auto run = [builder = sent_.emplace_back(std::move(open_)), folder = state().folder(),
                    compresses = context_.stream->config().compression ==
                                 Compression::kS2](bucket::Bucket& bucket) {
    const std::vector<std::string> parts = builder->Seal(folder.key, compresses);
    if (parts.empty()) return absl::InternalError("the stream's key is invalid");
    // Without it this may be the empty directory under a mount.
    std::string byte;
    if (absl::Status got = bucket.Get(folder.name + "/" + kManifestName, 0, 1, byte); !got.ok())
      return got;
    const std::string name = folder.name + "/" + ObjectName(builder->object());
    absl::Status status = bucket.PutVerified(name, parts);
    if (!status.ok()) bucket.Delete(name).IgnoreError();  // or a sweep does
    return status;
  };
  jobs_.emplace_back(context_.engine, shard_.uploads, run, [this] { context_.WantWork(); });
}

std::vector<OffloadObject> ObjectUpload::Objects() const {
  std::vector<OffloadObject> objects;
  objects.reserve(sent_.size());
  for (const auto& builder : sent_) {
    objects.push_back(builder->object());
    objects.back().has_erased = with_erased_.contains(RangeOf(objects.back().last));
  }
  return objects;
}

}  // namespace martlet::jetstream
