// The flag -sl, which sends a signal to a running server.
#pragma once

#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

namespace martlet::ops {

/// The two parts of `command[=pid]` or `command[=file]`.
struct SignalRequest {
  std::string
      command;         // ldm, stop, quit, term, reopen, reload, reload_wait, upgrade, upgrade_check
  std::string target;  // a pid, the start of one with '*', or empty for the only running server
};

/// Fails if there is more than one '=', or nothing after it. If the target is a readable file, it
/// is replaced by the pid in the file, which can be surrounded by blanks or newlines. A file
/// without a pid is an error.
absl::StatusOr<SignalRequest> ParseSignalRequest(std::string_view text);

/// Decides which signal to send to which processes, or returns an error in the reference's words.
/// Pure: `running` are the pids of all servers. Source: docs/internals/spec/config-and-cli.md
/// section 5; reference ProcessSignal.
struct SignalPlan {
  int signal = 0;
  std::vector<pid_t> pids;
};
absl::StatusOr<SignalPlan> PlanSignal(const SignalRequest& request,
                                      const std::vector<pid_t>& running);

/// Returns the pids of all processes called nats-server or martlet-server, except this one.
std::vector<pid_t> RunningServers();

/// Performs all steps: parses the request, finds the server and sends the signal. For
/// `reload_wait` and for upgrades it then waits for the result. The reports of upgrades are
/// appended to `reports`.
absl::Status SendSignal(std::string_view text, std::string* reports = nullptr);

}  // namespace martlet::ops
