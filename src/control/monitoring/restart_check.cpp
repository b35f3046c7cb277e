#include "control/monitoring/restart_check.h"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "base/ascii.h"
#include "base/exceptions.h"
#include "config/config.h"
#include "config/system_environment.h"
#include "config/validate.h"
#include "preflight/change_checks.h"

namespace martlet::control {
namespace {

metrics::Diagnosis RestartReason(std::string_view kind, std::string text, std::string fix) {
  return {kind, metrics::Diagnosis::Severity::kError, std::move(text), std::move(fix)};
}

metrics::Diagnosis UncheckedRestart() {
  return RestartReason("unknown", "The server has not finished checking its files.",
                       "Ask again. If this lasts, check its disks and its name server.");
}

absl::StatusOr<Options> OptionsOfNextStart(const ops::Invocation& invocation,
                                           const Options& running) {
  std::error_code error;
  // What was in a pipe is gone, and whoever starts the server writes it again.
  if (invocation.config_file.empty() || std::filesystem::is_other(invocation.config_file, error))
    return running;
  config::SystemEnvironment environment(std::chrono::milliseconds(100));
  absl::StatusOr<config::ReadResult> read = config::ReadConfig(invocation.config_file, environment);
  if (!read.ok()) return read.status();
  config::Config& config = read->config;
  std::string wrong = read->problems.errors().empty() ? "" : read->problems.lines();
  if (wrong.empty()) wrong = config::MissingFeatures(config);
  if (wrong.empty()) wrong = invocation.Problem(config.options);
  if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
  config.options = invocation.Over(std::move(config.options));
  wrong = config::Validate(config);
  if (wrong.empty()) wrong = config::CheckMonitor(config.options);
  if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
  return std::move(config.options);
}

// `file_error` is for the log alone, because it can quote a secret of the file.
RestartCheck::Reasons FindRestartReasons(const ops::Invocation& invocation,
                                         const preflight::Predecessor& running,
                                         std::string& file_error) {
  const absl::StatusOr<Options> next = OptionsOfNextStart(invocation, running.options);
  file_error = base::Trim(std::string(next.status().message()));
  if (!next.ok()) {
    return {RestartReason("start", "The server would not start again: its file has an error.",
                          "Correct the file. The log has the error, and so has: martlet-server -t "
                          "-c " +
                              invocation.config_file)};
  }
  preflight::Findings found = preflight::CheckStart(*next, &running);
  RestartCheck::Reasons reasons = std::move(found.warnings);
  for (const std::string& error : found.errors) {
    reasons.push_back(RestartReason("start", "The server would not start again: " + error + ".",
                                    "Correct that, or the configuration."));
  }
  preflight::CheckChanges(running.options, *next, reasons);
  return reasons;
}

}  // namespace

void DiagnoseSeeds(const cluster::Mesh& mesh, const cluster::Settings& settings, uint64_t now_ms,
                   std::vector<metrics::Diagnosis>& out) {
  const std::vector<proto::MemberView> members = mesh.Members(now_ms);
  // A route to itself never counts as missing: the others then list this server, and dial it.
  const auto is_down = [&](const base::Url& route) {
    return std::ranges::any_of(members, [&](const proto::MemberView& member) {
      return member.state == proto::MemberView::State::kMissing && member.address == route.host;
    });
  };
  if (settings.routes.empty() || !std::ranges::all_of(settings.routes, is_down) ||
      std::ranges::none_of(members, &proto::MemberView::is_connected))
    return;
  out.push_back(RestartReason(
      "seeds_down",
      "All servers in cluster.routes are down, so this one would not find its cluster again.",
      "Start one of them, or add a running server to cluster.routes and reload."));
}

RestartCheck::~RestartCheck() {
  timer_.Disarm();
  if (thread_.joinable()) thread_.join();
}

void RestartCheck::Ask(const void* asker, Then then) {
  if (waiting_.size() >= kWaitingMax) return then({UncheckedRestart()});
  waiting_.push_back({asker, begun_ + 1, timers_.now() + kTimeoutMs, std::move(then)});
  if (!thread_.joinable()) Begin();
  if (!timer_.armed()) timers_.Arm(timer_, kPollMs);
}

void RestartCheck::Forget(const void* asker) {
  std::erase_if(waiting_, [&](const Question& one) { return one.asker == asker; });
}

void RestartCheck::Close() {
  waiting_.clear();
  timer_.Disarm();
}

// If the system refuses the thread, the timer tries again.
void RestartCheck::Begin() {
  is_done_ = false;
  const int error = base::StartThread(thread_, [this, running = describe_server_()] {
    reasons_ = FindRestartReasons(invocation_, running, file_error_);
    is_done_ = true;
  });
  if (error == 0) ++begun_;
}

void RestartCheck::OnTimer() {
  Reasons reasons;
  if (thread_.joinable() && is_done_) {
    thread_.join();
    ended_ = begun_;
    reasons = std::exchange(reasons_, {});
    if (std::exchange(logged_error_, file_error_) != file_error_ && !file_error_.empty())
      LOG_WARN(log_, "The server would not start again: %s", file_error_.c_str());
  }
  // One by one, because an answer can make other askers go.
  while (!waiting_.empty() &&
         (waiting_.front().check <= ended_ || waiting_.front().deadline_ms <= timers_.now())) {
    const Question question = std::move(waiting_.front());
    waiting_.erase(waiting_.begin());
    question.then(question.check <= ended_ ? reasons : Reasons{UncheckedRestart()});
  }
  if (!waiting_.empty() && !thread_.joinable()) Begin();
  if (thread_.joinable() || !waiting_.empty()) timers_.Arm(timer_, kPollMs);
}

}  // namespace martlet::control
