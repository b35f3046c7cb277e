#include "jetstream/offload/move_check.h"

#include <vector>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {
namespace {

absl::Status CheckFolder(bucket::Bucket& bucket, const std::string& folder) {
  std::vector<std::string> names;
  if (absl::Status listed = bucket.List(folder, kClaimPrefix, names); !listed.ok()) return listed;
  if (names.empty())
    return absl::NotFoundError("the bucket lacks the stream's folder " + folder +
                               "; check the mount, and that all servers have the same url");
  std::string byte;
  return bucket.Get(folder + "/" + names.front(), 0, 1, byte);
}

}  // namespace

bool MoveCheck::Passes() {
  if (job_ != nullptr && (!job_->is_done() || job_->error().empty())) return job_->is_done();
  if (job_ != nullptr && std::exchange(logged_, job_->error()) != job_->error())
    context_.host.Report(base::LogLevel::kWarning,
                         absl::StrCat("The move of JetStream stream '", context_.account_name,
                                      " > ", context_.name, "' to this server waits: ", logged_));
  ShardOffload& shard = *context_.engine.offload;
  job_ = std::make_unique<BucketJob>(
      context_.engine, shard.upkeep,
      [folder = folder_, id = shard.NewId()](bucket::Bucket& bucket) {
        return folder.empty() ? bucket.Probe(absl::StrCat("move-", id))
                              : CheckFolder(bucket, folder);
      },
      [] {});
  return false;
}

}  // namespace martlet::jetstream
