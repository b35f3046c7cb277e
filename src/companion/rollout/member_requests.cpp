#include "companion/rollout/member_requests.h"

#include <algorithm>

namespace martlet::rollout {
namespace {

using Action = ops::UpgradeCommand::Action;

std::string SubjectOf(const std::string& id, std::string_view page) {
  return "$SYS.REQ.SERVER." + id + "." + std::string(page);
}

absl::Status Incomplete(std::string_view page) {
  return absl::DataLossError("its answer to " + std::string(page) + " is incomplete");
}

absl::StatusOr<client::Members> ReadEnvelope(const std::string& text) {
  absl::StatusOr<client::Members> answer = client::Members::Read(text);
  if (!answer.ok() || !answer->Has("error")) return answer;
  const std::string why(answer->Text("error.description"));
  switch (answer->Number("error.code")) {
    case 403:
      return absl::PermissionDeniedError(why);
    case 409:
      return absl::AbortedError(why);
    case 503:
      return absl::UnavailableError(why);
    default:
      return absl::FailedPreconditionError(why);
  }
}

absl::StatusOr<UpgradeState> ReadState(const std::string& text, bool has_result) {
  const absl::StatusOr<client::Members> answer = ReadEnvelope(text);
  if (!answer.ok()) return answer.status();
  const std::string_view state = answer->Text("data.state");
  if (!answer->Has("data.runs_installed") || !answer->Has("data.busy") ||
      (has_result && state != "running" && state != "failed" && state != "done")) {
    return Incomplete("UPGRADE");
  }
  return UpgradeState{.version = std::string(answer->Text("data.version")),
                      .runs_installed = answer->IsTrue("data.runs_installed"),
                      .is_busy = answer->IsTrue("data.busy"),
                      .is_running = state == "running",
                      .has_failed = state == "failed",
                      .report = std::string(answer->Text("data.report")),
                      .installed_version = std::string(answer->Text("data.installed_version"))};
}

}  // namespace

absl::StatusOr<Api::Answers> MemberRequests::Exchange(const std::vector<Request>& requests,
                                                      std::chrono::nanoseconds timeout) {
  std::vector<Request> all;
  if (const auto now = std::chrono::steady_clock::now(); now >= renew_at_) {
    renew_at_ = now + std::chrono::seconds(1);
    const std::string body = ops::UpgradeCommand{Action::kReserve, holder_}.Write();
    for (const std::string& id : reserved_)
      all.push_back({.subject = SubjectOf(id, "UPGRADE"), .body = body, .has_reply = false});
  }
  const auto renewals = std::ssize(all);
  all.insert(all.end(), requests.begin(), requests.end());
  absl::StatusOr<Api::Answers> answers = api_.Exchange(all, timeout);
  if (answers.ok()) answers->erase(answers->begin(), answers->begin() + renewals);
  return answers;
}

absl::StatusOr<client::Members> MemberRequests::AskForPage(const Server& server,
                                                           std::string_view page) {
  constexpr std::chrono::seconds kServerWaitsForStreams{5};
  const auto answers = Exchange({{SubjectOf(server.id, page)}}, timeout_ + kServerWaitsForStreams);
  if (!answers.ok()) return answers.status();
  return ReadEnvelope(answers->back().value_or(""));
}

absl::StatusOr<std::vector<Server>> MemberRequests::List() {
  const absl::StatusOr<std::string> id = api_.ServerId();
  if (!id.ok()) return id.status();
  const auto answers = Exchange({{SubjectOf(*id, "ROUTEZ")}}, timeout_);
  if (!answers.ok()) return answers.status();
  const absl::StatusOr<client::Members> page = ReadEnvelope(answers->back().value_or(""));
  if (!page.ok()) return page.status();
  const std::vector<std::string> routes = page->List("data.routes");
  if (page->Number("data.num_routes", -1) != std::ssize(routes)) return Incomplete("ROUTEZ");
  std::set<Server> servers = {{std::string(page->Text("server.name")), *id}};
  for (const std::string& text : routes) {
    const absl::StatusOr<client::Members> route = client::Members::Read(text);
    if (!route.ok() || route->Text("remote_id").empty()) return Incomplete("ROUTEZ");
    const std::string remote(route->Text("remote_id"));
    const std::string name(route->Text("remote_name"));
    servers.insert({name.empty() ? remote : name, remote});
  }
  return std::vector(servers.begin(), servers.end());
}

// A server ignores a request that it does not know. Martlet answers these three at once and in
// order, so only one without the service answers just the outer two. With a single IDZ, a route
// that comes back between two requests would look the same.
absl::StatusOr<UpgradeState> MemberRequests::Send(const Server& server, Action action, uint32_t id,
                                                  std::chrono::nanoseconds timeout) {
  const ops::UpgradeCommand command = {action, holder_, id};
  const Request idz = {SubjectOf(server.id, "IDZ")};
  const auto answers =
      Exchange({idz, {SubjectOf(server.id, "UPGRADE"), command.Write()}, idz}, timeout);
  reserved_.insert(server.id);
  if (!answers.ok()) return answers.status();
  const std::optional<std::string>& answer = (*answers)[1];
  if (!answer && !answers->front()) return absl::UnavailableError("no answer");
  absl::StatusOr<UpgradeState> state =
      answer ? ReadState(*answer, command.has_result())
             : absl::UnimplementedError("it takes no upgrades from the system account");
  if (!state.ok()) reserved_.erase(server.id);
  return state;
}

absl::StatusOr<View> MemberRequests::Look(const Server& server) {
  const absl::StatusOr<client::Members> page = AskForPage(server, "DIAGZ");
  if (!page.ok()) return page.status();
  const std::vector<std::string> reasons = page->List("data.stop_reasons");
  if (!page->Has("data.peers") || page->IsTrue("data.can_stop") != reasons.empty())
    return Incomplete("DIAGZ");
  View view = {.name = server.name, .software = std::string(page->Text("data.software"))};
  for (const std::string& text : page->List("data.peers")) {
    const absl::StatusOr<client::Members> peer = client::Members::Read(text);
    if (!peer.ok()) return Incomplete("DIAGZ");
    view.peers.push_back({std::string(peer->Text("name")), std::string(peer->Text("address")),
                          std::string(peer->Text("state"))});
  }
  for (const std::string& text : reasons) {
    const absl::StatusOr<client::Members> reason = client::Members::Read(text);
    if (!reason.ok() || reason->Text("text").empty()) return Incomplete("DIAGZ");
    if (reason->Text("kind") != "unreplicated")
      view.stop_reasons.emplace_back(reason->Text("text"));
  }
  return view;
}

absl::StatusOr<std::string> MemberRequests::HealthError(const Server& server) {
  const absl::StatusOr<client::Members> page = AskForPage(server, "HEALTHZ");
  if (!page.ok()) return page.status();
  if (page->Text("data.status") == "ok") return std::string();
  if (page->Text("data.error").empty()) return Incomplete("HEALTHZ");
  return std::string(page->Text("data.error"));
}

// The routes of the last member may still be on their way back.
void MemberRequests::ReleaseAll() {
  constexpr std::chrono::milliseconds kAttempt{250};
  const auto give_up_at = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  const std::string body = ops::UpgradeCommand{Action::kRelease, holder_}.Write();
  api_.ClearInterrupt();
  do {
    std::erase_if(reserved_, [&](const std::string& id) {
      const auto answers =
          api_.Exchange({{SubjectOf(id, "UPGRADE"), body}, {SubjectOf(id, "IDZ")}}, kAttempt);
      return answers.ok() ? answers->front().has_value() : !absl::IsUnavailable(answers.status());
    });
  } while (!reserved_.empty() && std::chrono::steady_clock::now() < give_up_at &&
           api_.Sleep(kAttempt / 10).ok());
}

}  // namespace martlet::rollout
