// The event loop of a client thread, shared by its connections.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "io/hangup_watch.h"
#include "io/loop.h"

namespace martlet::client {

class Connection;

/// Runs the turns of a client thread:
///
///   caller produces ──> Turn(): send pending output, wait, run the handlers ──> and again
///
/// Thread:     created, used and destroyed on one thread.
/// Lifetime:   outlives its connections.
class Runtime {
 public:
  static absl::StatusOr<std::unique_ptr<Runtime>> Create(IoBackend backend);
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  /// Sends pending output, waits for events for at most `timeout_ns` (0: does not wait, negative:
  /// no limit), and runs their handlers.
  void Turn(int64_t timeout_ns);

  /// Runs turns until all connections are gone, for at most `timeout_ns`. Returns false if some
  /// remain. Only connections that are gone may be destroyed.
  bool TurnUntilGone(int64_t timeout_ns);

  /// The monotonic time at which the handlers of this turn started.
  uint64_t now_ns() const { return now_ns_; }
  std::string Describe() const { return loop_->Describe(); }

 private:
  friend class Connection;

  explicit Runtime(std::unique_ptr<io::Loop> loop);
  io::Loop& loop() { return *loop_; }
  void FlushWritten();

  std::unique_ptr<io::Loop> loop_;
  io::HangupWatch hangups_;
  std::vector<Connection*> written_;  // connections with pending output
  std::vector<Connection*> flushing_;
  size_t open_ = 0;  // number of connections that are not gone
  uint64_t now_ns_ = 0;
};

}  // namespace martlet::client
