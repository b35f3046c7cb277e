// Writes lost and damaged files of stubs anew from the bucket.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/offload/bucket_job.h"
#include "jetstream/offload/offload_plan.h"
#include "jetstream/offload/stub_list.h"

namespace martlet::store {
class MessageLog;
}

namespace martlet::jetstream {

/// A log takes messages only at its end, so the stream stays offline meanwhile, and is then loaded
/// again. No consumer passes over the gap.
///
/// Thread: that of the engine.
/// Bound:  for each stream, the stubs of one file.
class StubRebuilder {
 public:
  struct Fetched {
    StubList stubs;
    std::string loss;  // why the bucket cannot help either
  };

  /// On a worker: the stubs of that block, from the objects that cover it.
  static absl::Status Fetch(bucket::Bucket& bucket, const OffloadFolder& folder,
                            const std::vector<OffloadObject>& objects, const RebuiltBlock& block,
                            Fetched& out);

  explicit StubRebuilder(EngineContext& engine) : engine_(engine) {}

  /// Before the first Check(). It is called when a stream can be loaded again.
  void set_on_rebuilt(std::function<void()> call) { on_rebuilt_ = std::move(call); }
  /// After the load of the stream in the directory `files`, which has reported `lost`. Returns why
  /// the stream must not run yet, or an empty text.
  std::string Check(const std::string& files, const OffloadState& state, store::MessageLog& log,
                    std::vector<store::SequenceRange> lost);
  /// The same before a load, which must not meet the writes.
  std::string Obstacle(const std::string& files) const;

 private:
  struct Rebuild {
    OffloadState state;
    std::vector<store::SequenceRange> lost;
    std::deque<RebuiltBlock> blocks;
    std::shared_ptr<Fetched> fetched;  // the worker's, until the job is done
    std::unique_ptr<BucketJob> job;
    std::string error;  // of the last attempt
  };

  static std::string Reason(const Rebuild& rebuild);
  void BeginNext(const std::string& files);
  void OnFetched(const std::string& files);

  EngineContext& engine_;
  std::function<void()> on_rebuilt_;
  std::map<std::string, Rebuild> rebuilds_;  // by directory
};

}  // namespace martlet::jetstream
