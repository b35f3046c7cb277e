// The interface between a server and the program that embeds it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <martlet/options.h>
#include <martlet/server.h>

#include "base/unique_fd.h"

namespace martlet::control {

/// Replaces signals and the service manager: supplies requests and receives progress reports.
///
/// Thread:     the control shard calls it. No function may wait for the program.
/// Lifetime:   outlives the server.
class Embedder {
 public:
  struct Requests {
    std::vector<base::UniqueFd> clients;  // connected sockets
    bool reload = false;
    bool stop = false;
  };

  virtual ~Embedder() = default;

  /// Whether the server opens its client port.
  virtual bool listens() const = 0;
  /// Returns a descriptor that is readable while there are requests. Called once.
  virtual absl::StatusOr<base::UniqueFd> WatchRequests() = 0;
  virtual Requests TakeRequests() = 0;

  virtual void OnStarted(const BoundPorts& ports) = 0;
  virtual void OnReady() = 0;
  virtual void OnStopping() = 0;
  /// The server cannot start, and is about to end.
  virtual void OnFailure(std::string_view reason) = 0;

  /// Called for every reload, also for those of the system account. Returns the options to apply,
  /// or nothing if the file must be read.
  virtual std::optional<Options> OnReloadBegins() = 0;
  virtual void OnReloadEnds(const absl::Status& outcome) = 0;
};

}  // namespace martlet::control
