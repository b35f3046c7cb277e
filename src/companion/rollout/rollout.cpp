#include "companion/rollout/rollout.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string_view>
#include <utility>

#include <absl/functional/function_ref.h>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "companion/rollout/member_requests.h"

namespace martlet::rollout {
namespace {

using Clock = std::chrono::steady_clock;

struct Member : Server {
  enum class Stage : uint8_t { kSkipped, kFailed, kPending, kCurrent };

  Stage stage = Stage::kPending;
  bool has_service = true;
  bool was_seen_healthy = false;
  absl::Status problem = {};
  std::string software = {};   // that it runs
  std::string installed = {};  // after its check
};

// These say nothing about the member that was asked, so asking others is of no use.
bool EndsRun(const absl::Status& status) {
  return absl::IsCancelled(status) || absl::IsPermissionDenied(status) || absl::IsAborted(status);
}

absl::Status About(const std::string& what, const absl::Status& status) {
  if (status.ok() || absl::IsCancelled(status)) return status;
  return {status.code(), what + ": " + std::string(status.message())};
}

const std::string& NameOf(const View::Peer& peer) {
  return peer.name.empty() ? peer.address : peer.name;
}

class Rollout {
 public:
  Rollout(Api& api, const RolloutOptions& options)
      : api_(api), options_(options), requests_(api, auth::NewNuid(), options.timeout) {}

  absl::Status Run();
  void Release() { requests_.ReleaseAll(); }

 private:
  using Stage = Member::Stage;
  using Action = ops::UpgradeCommand::Action;
  /// Returns what is missing; empty: nothing.
  using Condition = absl::FunctionRef<absl::StatusOr<std::string>()>;

  absl::Status ReserveAll();
  absl::Status CheckAll();
  absl::Status Check(Member& member);
  void JudgeWithoutService(Member& member) const;
  absl::Status UpgradeAll();
  absl::Status Upgrade(Member& member);
  absl::StatusOr<UpgradeState> Perform(const Member& member, Action action);
  absl::Status AwaitHealthOfCurrent();
  absl::Status Await(const Member& member, const std::string& goal, Condition missing);
  absl::StatusOr<std::string> WhyNotHealthy(const Member& member);
  absl::StatusOr<std::string> WhyNotNow(const Member& member);
  std::string MissingRoute(const View& view) const;
  bool HasRestarted(const Member& member);

  bool Skips(const std::string& name) const {
    return std::ranges::count(options_.skipped, name) > 0;
  }
  bool Skips(const View::Peer& peer) const { return Skips(peer.name) || Skips(peer.address); }
  size_t Count(Stage stage) const {
    return static_cast<size_t>(std::ranges::count(members_, stage, &Member::stage));
  }
  void Print(const std::string& name, std::string_view lines) const;

  Api& api_;
  const RolloutOptions& options_;
  MemberRequests requests_;
  std::vector<Member> members_;
  std::map<std::string, std::string> absent_;  // peers that are no members, and what is known
  std::set<std::string> known_names_;          // of members and peers, and the peers' addresses
};

void Rollout::Print(const std::string& name, std::string_view lines) const {
  for (size_t end = 0; end != lines.npos; lines.remove_prefix(std::min(end + 1, lines.size()))) {
    end = lines.find('\n');
    options_.print(name + ": " + std::string(lines.substr(0, end)));
  }
}

absl::Status Rollout::Run() {
  const absl::StatusOr<std::vector<Server>> servers = requests_.List();
  if (absl::IsUnavailable(servers.status()))
    return About("cannot list the members; is this a user of the system account?",
                 servers.status());
  if (!servers.ok()) return About("cannot list the members", servers.status());
  for (const Server& server : *servers) {
    members_.push_back({server, Skips(server.name) ? Stage::kSkipped : Stage::kPending});
    known_names_.insert(server.name);
  }
  absl::Status status = ReserveAll();
  if (status.ok()) status = CheckAll();
  if (!status.ok())
    return {status.code(), std::string(status.message()) + "; nothing has been upgraded"};
  const size_t pending = Count(Stage::kPending);
  if (!options_.is_dry_run) status = UpgradeAll();
  const size_t done = options_.is_dry_run ? pending : pending - Count(Stage::kPending);
  options_.print(std::to_string(done) + " of " + std::to_string(members_.size()) + " members " +
                 (options_.is_dry_run ? "would be upgraded" : "upgraded"));
  return status;
}

// In the order of the names, so that exactly one of two operators gets them all. Skipped members
// count too, because the other operator may skip different ones.
absl::Status Rollout::ReserveAll() {
  for (Member& member : members_) {
    const absl::Status status = requests_.Reserve(member).status();
    if (absl::IsAborted(status)) {
      return About(member.name,
                   absl::AbortedError(std::string(status.message()) + ", until " +
                                      std::to_string(ops::UpgradeReservation::kDurationMs / 1000) +
                                      " s after that command was last heard of"));
    }
    if (EndsRun(status)) return About(member.name, status);
    member.has_service = !absl::IsUnimplemented(status);
    if (member.has_service) member.problem = status;
  }
  return absl::OkStatus();
}

absl::Status Rollout::CheckAll() {
  for (Member& member : members_) {
    if (member.stage == Stage::kSkipped) {
      Print(member.name, "skipped");
      continue;
    }
    if (member.problem.ok()) member.problem = Check(member);
    if (EndsRun(member.problem)) return About(member.name, member.problem);
    if (member.problem.ok()) continue;
    member.stage = Stage::kFailed;
    Print(member.name, "cannot be upgraded: " + std::string(member.problem.message()));
  }
  std::string failed;
  for (Member& member : members_) {
    if (member.stage == Stage::kPending && !member.has_service) JudgeWithoutService(member);
    if (member.stage == Stage::kFailed) failed += ", " + member.name;
  }
  for (const auto& [name, text] : absent_) {
    Print(name, "cannot be upgraded: " + text);
    failed += ", " + name;
  }
  if (!failed.empty()) {
    return absl::FailedPreconditionError("the check has failed for " + failed.substr(2) +
                                         " (--skip NAME leaves a member out)");
  }
  for (const std::string& name : options_.skipped) {
    if (!known_names_.contains(name))
      return absl::InvalidArgumentError("--skip: no member is called " + base::GoQuote(name));
  }
  return absl::OkStatus();
}

absl::Status Rollout::Check(Member& member) {
  bool runs_installed = false;
  const auto busy = [&]() -> absl::StatusOr<std::string> {
    const absl::StatusOr<UpgradeState> state = requests_.Reserve(member);
    // An interrupted run may have left a downgrade under way.
    member.has_service = !absl::IsUnimplemented(state.status());
    if (!member.has_service) return std::string();
    if (!state.ok()) return state.status();
    runs_installed = state->runs_installed;
    return std::string(state->is_busy ? "it is busy with an earlier one" : "");
  };
  if (member.has_service) {
    if (absl::Status idle = Await(member, "take a request", busy); !idle.ok()) return idle;
  }
  const absl::StatusOr<View> view = requests_.Look(member);
  // Only a Martlet has that page.
  if (!member.has_service && absl::IsUnavailable(view.status())) return absl::OkStatus();
  if (!view.ok()) return view.status();
  member.software = view->software;
  for (const View::Peer& peer : view->peers) {
    known_names_.insert({peer.name, peer.address});
    if (Skips(peer) || std::ranges::count(members_, peer.name, &Member::name) > 0) continue;
    absent_.emplace(NameOf(peer), "the server of this connection has no route to it; for " +
                                      member.name + " it is " + peer.state);
  }
  if (!member.has_service) return absl::OkStatus();
  if (runs_installed && !options_.is_forced) {
    member.stage = Stage::kCurrent;
    Print(member.name, "already runs its installed binary, " + member.software);
    return absl::OkStatus();
  }
  const absl::StatusOr<UpgradeState> checked = Perform(member, Action::kCheck);
  if (!checked.ok()) return checked.status();
  member.installed = "Martlet " + checked->installed_version;
  Print(member.name, checked->report);
  if (options_.is_dry_run && !view->stop_reasons.empty())
    Print(member.name, "would have to wait: " + view->stop_reasons.front());
  return absl::OkStatus();
}

// It cannot tell what is installed. But if it runs the version to which the others are about to
// change, an earlier run has downgraded it.
void Rollout::JudgeWithoutService(Member& member) const {
  std::set<std::string> targets;
  for (const Member& other : members_) {
    if (other.installed.empty()) continue;
    targets.insert(other.installed == other.software ? "the same" : other.installed);
  }
  if (targets == std::set{member.software}) {
    member.stage = Stage::kCurrent;
    return Print(member.name, "already runs " + member.software);
  }
  member.stage = Stage::kFailed;
  Print(member.name, member.software.empty()
                         ? "cannot be upgraded: it is no Martlet, or a very old one; restart it"
                         : "cannot be upgraded: " + member.software +
                               " takes no upgrades from the system account; use martlet-server -sl "
                               "upgrade on its host");
}

absl::Status Rollout::UpgradeAll() {
  absl::Status status = AwaitHealthOfCurrent();
  for (Member& member : members_) {
    if (!status.ok()) break;
    if (member.stage != Stage::kPending) continue;
    status = About(member.name, Upgrade(member));
    if (status.ok()) status = AwaitHealthOfCurrent();
  }
  return status;
}

// Also after an earlier run: a binary that has harmed one member must not reach the others.
absl::Status Rollout::AwaitHealthOfCurrent() {
  for (Member& member : members_) {
    if (member.stage != Stage::kCurrent || std::exchange(member.was_seen_healthy, true)) continue;
    const absl::Status status = Await(member, "be healthy", [&] { return WhyNotHealthy(member); });
    if (!status.ok()) return About(member.name, status);
  }
  return absl::OkStatus();
}

absl::Status Rollout::Upgrade(Member& member) {
  absl::Status status = Await(member, "be able to stop", [&] { return WhyNotNow(member); });
  if (!status.ok()) return status;
  options_.progress("Upgrading " + member.name + " to " + member.installed);
  const absl::StatusOr<UpgradeState> result = Perform(member, Action::kUpgrade);
  if (absl::IsCancelled(result.status()))
    return absl::CancelledError("interrupted; the upgrade of " + member.name + " may go on");
  // The binary before had the service, and would have it again after a rollback.
  member.has_service = !absl::IsUnimplemented(result.status());
  if (member.has_service && !result.ok()) return result.status();
  member.stage = Stage::kCurrent;
  if (member.has_service) {
    Print(member.name, result->report);
    return absl::OkStatus();
  }
  Print(member.name, "Upgraded from " + member.software + " to " + member.installed +
                         ", which takes no further upgrades from the system account");
  return absl::OkStatus();
}

// The server bounds each step of its own, so only silence needs a limit here.
absl::StatusOr<UpgradeState> Rollout::Perform(const Member& member, Action action) {
  constexpr std::chrono::nanoseconds kFirstTimeout = std::chrono::milliseconds(500);
  std::random_device entropy;
  const uint32_t id =
      std::uniform_int_distribution<uint32_t>(1, ops::UpgradeCommand::kIdMax)(entropy);
  for (;;) {
    absl::StatusOr<UpgradeState> state;
    // A request can be lost with a route that the upgrade closes.
    std::chrono::nanoseconds timeout = kFirstTimeout;
    absl::Status status = Await(member, "answer", [&]() -> absl::StatusOr<std::string> {
      timeout = std::min(timeout, options_.timeout);
      state = requests_.Send(member, action, id, std::exchange(timeout, 2 * timeout));
      if (state.ok()) return std::string();
      if (absl::IsUnavailable(state.status()) && HasRestarted(member))
        return absl::DataLossError("it has ended and was started again: see its log");
      return state.status();
    });
    if (!status.ok()) return status;
    if (state->has_failed) return absl::FailedPreconditionError(state->report);
    if (!state->is_running) return state;
    status = api_.Sleep(std::chrono::milliseconds(20));
    if (!status.ok()) return status;
  }
}

bool Rollout::HasRestarted(const Member& member) {
  const absl::StatusOr<std::vector<Server>> servers = requests_.List();
  return servers.ok() && std::ranges::count(*servers, member.name, &Server::name) > 0 &&
         std::ranges::count(*servers, member.id, &Server::id) == 0;
}

absl::Status Rollout::Await(const Member& member, const std::string& goal, Condition missing) {
  const Clock::time_point began = Clock::now();
  Clock::time_point tell_at = began + std::chrono::seconds(1);
  for (;;) {
    const absl::StatusOr<std::string> result = missing();
    if (!result.ok() && !absl::IsUnavailable(result.status())) return result.status();
    if (result.ok() && result->empty()) return absl::OkStatus();
    const std::string why = " for it to " + goal + ": " +
                            (result.ok() ? *result : std::string(result.status().message()));
    const Clock::time_point now = Clock::now();
    const auto limit = result.ok() ? options_.wait : std::max(options_.wait, options_.timeout);
    if (now - began >= limit)
      return absl::DeadlineExceededError("waited " + base::GoDuration(limit) + why);
    if (now >= tell_at) {
      tell_at = now + std::chrono::seconds(10);
      options_.progress(member.name + ": waiting" + why);
    }
    // Some questions make the member ask all others about each of its streams.
    const auto pause = std::clamp<Clock::duration>((now - began) / 4, std::chrono::milliseconds(20),
                                                   std::chrono::milliseconds(500));
    if (absl::Status slept = api_.Sleep(pause); !slept.ok()) return slept;
  }
}

std::string Rollout::MissingRoute(const View& view) const {
  for (const View::Peer& peer : view.peers) {
    if (peer.state != "connected" && !Skips(peer)) return NameOf(peer) + " is " + peer.state;
  }
  for (const Member& member : members_) {
    if (member.stage != Stage::kSkipped && member.name != view.name &&
        std::ranges::count(view.peers, member.name, &View::Peer::name) == 0) {
      return "it has no route to " + member.name;
    }
  }
  return {};
}

absl::StatusOr<std::string> Rollout::WhyNotHealthy(const Member& member) {
  absl::StatusOr<std::string> error = requests_.HealthError(member);
  if (!error.ok() || !error->empty()) return error;
  const absl::StatusOr<View> view = requests_.Look(member);
  if (!view.ok()) return view.status();
  return MissingRoute(*view);
}

absl::StatusOr<std::string> Rollout::WhyNotNow(const Member& member) {
  // A reservation may have ended while this command had no connection.
  for (const Member& one : members_) {
    if (one.stage == Stage::kSkipped || !one.has_service) continue;
    const absl::StatusOr<UpgradeState> state = requests_.Reserve(one);
    if (!state.ok()) return About(one.name, state.status());
    if (state->is_busy) return one.name + " is being upgraded by somebody else";
  }
  const absl::StatusOr<View> view = requests_.Look(member);
  if (!view.ok()) return view.status();
  return view->stop_reasons.empty() ? MissingRoute(*view) : view->stop_reasons.front();
}

}  // namespace

absl::Status UpgradeCluster(Api& api, const RolloutOptions& options) {
  Rollout rollout(api, options);
  absl::Status status = rollout.Run();
  rollout.Release();
  return status;
}

}  // namespace martlet::rollout
