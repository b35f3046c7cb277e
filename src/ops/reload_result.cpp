#include "ops/reload_result.h"

#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/go_parse.h"

namespace martlet::ops {
namespace {

constexpr char kReloadBeganKey[] = "reload.began_ns";
constexpr char kReloadErrorKey[] = "reload.error";
constexpr uint64_t kReloadTimeoutNs = 60'000'000'000;

absl::Status UnknownReloadResult(const std::string& why) {
  return absl::UnavailableError("the result of the reload is unknown: " + why);
}

}  // namespace

void ReloadResult::AddTo(PublishedState::Values& values) const {
  values.emplace(kReloadBeganKey, std::to_string(began_ns));
  values.emplace(kReloadErrorKey, error);
}

absl::Status AwaitReload(pid_t pid, uint64_t since_ns) {
  while (base::MonotonicNanoseconds() - since_ns < kReloadTimeoutNs) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    absl::StatusOr<PublishedState::Values> state = PublishedState::Of(pid);
    if (absl::IsDataLoss(state.status())) continue;  // the server is writing it
    if (!state.ok()) return UnknownReloadResult(std::string(state.status().message()));
    const std::optional<int64_t> began_ns = base::ParseGoInt((*state)[kReloadBeganKey]);
    if (!began_ns) return UnknownReloadResult("the server is of an older release; see its log");
    if (std::cmp_less(*began_ns, since_ns)) continue;
    const std::string& error = (*state)[kReloadErrorKey];
    if (error.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError("reload failed: " + error);
  }
  return UnknownReloadResult("the server has not finished it within a minute");
}

}  // namespace martlet::ops
