// Whether a stream that offloads can work on the server to which it moves.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "jetstream/context.h"
#include "jetstream/offload/bucket_job.h"

namespace martlet::jetstream {

/// Thread: that of the engine, in the turn of the context.
class MoveCheck {
 public:
  /// The stream brings its `folder` along. Without one, it will upload all messages anew.
  MoveCheck(Context& context, std::string folder) : context_(context), folder_(std::move(folder)) {}

  /// Until it does, call it again from time to time. It logs each new reason.
  bool Passes();

 private:
  Context& context_;
  const std::string folder_;
  std::unique_ptr<BucketJob> job_;
  std::string logged_;
};

}  // namespace martlet::jetstream
