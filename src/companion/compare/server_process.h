// A server process for one run.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <sys/types.h>
#include <vector>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "companion/compare/command.h"

namespace martlet::compare {

/// How to start a server.
struct StartOptions {
  std::string command;      // in the form of ParseCommand(); {port} is replaced by the port
  bool append_port = true;  // without a {port}: append -a 127.0.0.1 -p PORT
  bool expect_info = true;  // it sends INFO first; false with TLS first: accepting is enough
  std::vector<int> cpus;    // to run on; empty: as the calling thread
  std::chrono::milliseconds ready_within{10'000};
  std::chrono::milliseconds stop_within{5'000};  // between SIGTERM and SIGKILL
};

/// One server process on a free port of 127.0.0.1.
///
/// It runs in its own process group. Its output goes to an unlinked temporary file, its standard
/// input is empty, and it inherits no other descriptors. If CPUs are given, GOMAXPROCS is set to
/// their number, unless the command sets it, so that a Go server starts the right number of
/// threads.
///
/// Ownership:  owns the process and its group; the destructor ends them.
/// Thread:     one. When the thread that called Start() ends, the kernel kills the server, but not
///             the processes that the server has started.
class ServerProcess {
 public:
  /// Starts the server and waits until it accepts connections and has sent INFO. If another program
  /// takes the port in the meantime, it tries again with a different one. Errors include the
  /// command and the end of its output: no such program, ended before it listened, not ready in
  /// time.
  static absl::StatusOr<std::unique_ptr<ServerProcess>> Start(const StartOptions& options);

  ~ServerProcess() { Stop(); }
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  /// The id of the started process. If that is a wrapper, another process may listen.
  pid_t pid() const { return pid_; }
  uint16_t port() const { return port_; }

  /// Whether it is still running. If not, Ending() has the reason.
  bool Running();
  /// "exit status 1", "signal 11 (Segmentation fault)", or an empty text while it is running.
  std::string Ending();

  /// Sends SIGTERM to its group, and SIGKILL after `stop_within`. Returns when it has ended.
  /// Idempotent.
  void Stop();

  /// Returns the last `lines` lines of its output, at most 4 KiB.
  std::string OutputTail(size_t lines = 12) const;

 private:
  ServerProcess() = default;
  static absl::StatusOr<std::unique_ptr<ServerProcess>> TryStart(const StartOptions& options,
                                                                 const Command& command);
  absl::Status Launch(const StartOptions& options, const Command& command);
  absl::Status WaitUntilReady(const StartOptions& options);
  bool EndsWithin(std::chrono::milliseconds time);

  pid_t pid_ = -1;  // -1: it has ended, or was never started
  uint16_t port_ = 0;
  std::chrono::milliseconds stop_within_{0};
  base::UniqueFd output_;
  bool ended_ = false;
  int ending_code_ = 0;  // si_code and si_status of siginfo_t
  int ending_status_ = 0;
};

}  // namespace martlet::compare
