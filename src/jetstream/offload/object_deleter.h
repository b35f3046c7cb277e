// Deletes the files whose removal a stream has recorded, beside its other steps.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "jetstream/offload/bucket_job.h"
#include "jetstream/offload/offload_part.h"

namespace martlet::jetstream {

/// No name is used twice, so it does not matter how late a deletion arrives. Each job first checks
/// that the stream still owns the manifest.
///
/// Ownership: that of an OffloadLeader.
/// Bound:     one job of kNamesInJob, so that streams take turns.
class ObjectDeleter final : public OffloadPart {
 public:
  explicit ObjectDeleter(Context& context) : OffloadPart(context) {}

  /// In each turn. A job begins only if it `may_delete`.
  void Work(bool may_delete);
  /// Whether TakeDeleted() is worth a change of its own.
  bool has_finished() const;
  /// For OffloadChange::deleted.
  std::vector<std::string> TakeDeleted();

  const std::string& error() const { return retry_.error; }

 private:
  static constexpr size_t kNamesInJob = 32;

  struct Outcome {
    std::vector<std::string> deleted;
    std::string last_tried;
  };

  std::vector<std::string> NextNames() const;
  void Conclude();

  std::set<std::string> deleted_;
  std::string last_tried_;  // the next job goes on behind it, in case it cannot be deleted
  std::shared_ptr<Outcome> outcome_;  // the worker's, until the job is done
  std::unique_ptr<BucketJob> job_;
  OffloadRetry retry_;
};

}  // namespace martlet::jetstream
