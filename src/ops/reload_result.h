// The result of a reload, for the process that has asked for it with a signal.
#pragma once

#include <cstdint>
#include <string>
#include <sys/types.h>

#include <absl/status/status.h>

#include "ops/published_state.h"

namespace martlet::ops {

/// The latest reload of a server, which publishes it when the reload has ended.
struct ReloadResult {
  uint64_t began_ns = 0;  // CLOCK_MONOTONIC, before the file was read; 0 if there was no reload
  std::string error;      // empty after a success

  void AddTo(PublishedState::Values& values) const;
};

/// Waits for the end of a reload that server `pid` began at `since_ns` or later, and returns its
/// error. Also fails if the server ends, cannot be inspected, or takes more than a minute.
absl::Status AwaitReload(pid_t pid, uint64_t since_ns);

}  // namespace martlet::ops
