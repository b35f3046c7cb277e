// What an upgrade asks the members of a cluster, and what their answers mean.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/client/jetstream_answers.h"
#include "companion/rollout/api.h"
#include "ops/upgrade_command.h"

namespace martlet::rollout {

struct Server {
  std::string name;
  std::string id;

  auto operator<=>(const Server&) const = default;
};

/// The answer to an ops::UpgradeCommand.
struct UpgradeState {
  std::string version;
  bool runs_installed = false;
  bool is_busy = false;
  bool is_running = false;  // the check or upgrade that was asked for
  bool has_failed = false;
  std::string report;
  std::string installed_version;  // after a check
};

/// A member's view of the cluster, from /diagz.
struct View {
  struct Peer {
    std::string name;  // empty: it was never reached
    std::string address;
    std::string state;
  };

  std::string name;
  std::string software;
  std::vector<Peer> peers = {};
  /// Without those about streams that have too few replicas: these stay in an upgrade in place.
  std::vector<std::string> stop_reasons = {};
};

/// Makes one attempt for each call, and renews the reservations with the requests that it sends.
///
/// Errors: those of Api; an incomplete answer is kDataLoss.
class MemberRequests {
 public:
  /// `api` is borrowed. `holder` identifies this run.
  MemberRequests(Api& api, std::string holder, std::chrono::nanoseconds timeout)
      : api_(api), holder_(std::move(holder)), timeout_(timeout) {}

  /// The server that has the connection and those to which it has routes, ordered by name.
  absl::StatusOr<std::vector<Server>> List();
  /// Also reserves the server. kUnimplemented: it answers, but lacks this service. kAborted:
  /// somebody else has reserved it.
  absl::StatusOr<UpgradeState> Send(const Server& server, ops::UpgradeCommand::Action action,
                                    uint32_t id, std::chrono::nanoseconds timeout);
  absl::StatusOr<UpgradeState> Reserve(const Server& server) {
    return Send(server, ops::UpgradeCommand::Action::kReserve, 0, timeout_);
  }
  absl::StatusOr<View> Look(const Server& server);
  /// Why it is not healthy; empty: it is.
  absl::StatusOr<std::string> HealthError(const Server& server);
  /// If this fails, the reservations end by themselves.
  void ReleaseAll();

 private:
  /// Returns the answers to `requests` alone.
  absl::StatusOr<Api::Answers> Exchange(const std::vector<Request>& requests,
                                        std::chrono::nanoseconds timeout);
  absl::StatusOr<client::Members> AskForPage(const Server& server, std::string_view page);

  Api& api_;
  const std::string holder_;
  const std::chrono::nanoseconds timeout_;
  std::set<std::string> reserved_;  // ids, also of those that may have got the request
  std::chrono::steady_clock::time_point renew_at_;
};

}  // namespace martlet::rollout
