// One call of the bucket, as a stream shard sees it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <absl/status/status.h>

#include "bucket/workers.h"

namespace martlet::jetstream {

struct EngineContext;

/// Thread:   that of the engine.
/// Lifetime: its end cancels the call.
class BucketJob {
 public:
  /// `on_done` is called between turns, or while one waits. It must not destroy this.
  BucketJob(EngineContext& engine, bucket::Workers& workers, bucket::Workers::Run run,
            std::function<void()> on_done);
  ~BucketJob();
  BucketJob(const BucketJob&) = delete;
  BucketJob& operator=(const BucketJob&) = delete;

  bool is_done() const { return outcome_->is_done; }
  /// Empty after a success. Clients may see it; the log gets the bucket's own error.
  const std::string& error() const { return outcome_->error; }

 private:
  struct Outcome {
    std::function<void()> on_done;
    bool is_done = false;
    std::string error = {};
  };

  bucket::Workers& workers_;
  const std::shared_ptr<Outcome> outcome_;
  uint64_t number_ = 0;
};

}  // namespace martlet::jetstream
