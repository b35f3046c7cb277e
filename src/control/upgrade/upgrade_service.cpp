#include "control/upgrade/upgrade_service.h"

#include <optional>
#include <string>
#include <utility>

#include <martlet/version.h>

#include "control/upgrade/upgrader.h"
#include "json/writer.h"

namespace martlet::control {
namespace {

void WriteUpgradeResult(const Upgrader& upgrader, ops::UpgradeRequest request, json::Writer& json) {
  const std::optional<absl::StatusOr<std::string>> result = upgrader.results().Find(request);
  if (!result) return json.Member("state", "running");
  if (!result->ok()) {
    json.Member("state", "failed");
    return json.Member("report", std::string(result->status().message()));
  }
  json.Member("state", "done");
  json.Member("report", std::string_view(**result));
  if (request.is_dry_run())
    json.Member("installed_version", std::string_view(upgrader.other_version()));
}

}  // namespace

http::Response ServeUpgrade(std::string_view body, Upgrader* upgrader,
                            ops::UpgradeReservation& reservation, uint64_t now_ms) {
  using Action = ops::UpgradeCommand::Action;
  const absl::StatusOr<ops::UpgradeCommand> command = ops::UpgradeCommand::Read(body);
  if (!command.ok()) return http::TextResponse(400, std::string(command.status().message()));
  if (upgrader == nullptr)
    return http::TextResponse(501, "an embedded server cannot be upgraded in place");
  if (command->action == Action::kRelease) {
    reservation.Release(command->holder);
  } else if (!reservation.Take(command->holder, now_ms)) {
    return http::TextResponse(409, "the server is reserved for another upgrade of the cluster");
  }
  const auto request =
      ops::UpgradeRequest::Numbered(command->id, command->action == Action::kCheck);
  if (command->has_result() && !upgrader->Runs(request) && !upgrader->results().Find(request))
    upgrader->OnRequest(request);

  std::string answer;
  json::Writer json(answer);
  json.BeginObject();
  json.Member("version", std::string_view(kVersion));
  json.Member("runs_installed", upgrader->program().IsRunning());
  json.Member("busy", upgrader->busy());
  if (command->has_result()) WriteUpgradeResult(*upgrader, request, json);
  json.EndObject();
  return http::JsonResponse(std::move(answer));
}

}  // namespace martlet::control
