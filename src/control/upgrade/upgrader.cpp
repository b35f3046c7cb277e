#include "control/upgrade/upgrader.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include <martlet/version.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "config/server_ports.h"
#include "control/control_shard.h"

namespace martlet::control {

Upgrader::Upgrader(ControlShard& control, handover::Program program, config::RecordedFiles files,
                   int store_lock)
    : control_(control),
      program_(std::move(program)),
      files_(std::move(files)),
      store_lock_(store_lock),
      handover_(
          control.shared_.interconnect.shards(), control.timers_,
          {.send_to_all =
               [this](const shard::HandoverRecord& record) { control_.SendToAll(record); },
           .pause = [this] { Pause(); },
           .suspend = [this] { Suspend(); },
           .is_idle = [this] { return IsIdle(); },
           .freeze = [this] { frozen_ns_ = base::MonotonicNanoseconds(); },
           .exported = [this](const std::vector<handover::Writer>& shards) { Execute(shards); },
           .cancelled = [this](const absl::Status& why) { Finish(why); },
           .stuck = [this](const absl::Status& why) { GiveUp(why); }}) {}

void Upgrader::OnRequest(ops::UpgradeRequest request) {
  const char* refusal = nullptr;
  if (phase_ != Phase::kIdle) refusal = "another upgrade is in progress";
  if (!control_.clients_let_in_) refusal = "the server does not accept clients yet";
  if (control_.stopping_ || control_.lame_duck_.begun()) refusal = "the server is shutting down";
  if (refusal != nullptr) {
    results_.Add(request, absl::FailedPreconditionError(refusal));
    return control_.PublishState();
  }
  LOG_INFO(control_.shared_.log, "Checking %s for an upgrade%s", program_.path.c_str(),
           request.is_dry_run() ? " (dry run)" : "");
  request_ = request;
  phase_ = Phase::kWaiting;
  check_until_ms_ = control_.timers_.now() + kCheckMs;
  control_.timers_.Arm(heartbeat_, kHeartbeatMs);
  OnTimer();
}

void Upgrader::OnHeartbeat() {
  control_.timers_.Arm(heartbeat_, kHeartbeatMs);
  results_.AddHeartbeat();
  control_.PublishState();
}

void Upgrader::OnTimer() {
  control_.timers_.Arm(timer_, kPollMs);
  if (phase_ == Phase::kWaiting) {
    if (!control_.reloading_ && !control_.reload_again_ && !handover_.busy()) return BeginCheck();
    if (control_.timers_.now() < check_until_ms_) return;
    return Finish(absl::DeadlineExceededError(
        "a shard has not finished a reload or the previous upgrade in time"));
  }
  const std::optional<absl::StatusOr<std::string>> version = next_->PollCheck();
  if (version && version->ok()) {
    other_version_ = **version;
    OnChecked();
  } else if (version) {
    Finish(*version);
  } else if (control_.timers_.now() >= check_until_ms_) {
    Finish(absl::DeadlineExceededError(program_.path + " has not finished its check in time"));
  }
}

void Upgrader::BeginCheck() {
  phase_ = Phase::kChecking;
  handover::Writer fields;
  ExportStart(fields);
  for (const auto port : {config::ServerPort::kRoutes, config::ServerPort::kGateways})
    fields.Flag(config::IsGuarded(port, control_.options()));
  fields.Flag(true);  // it ignores the cookies of other origins
  absl::StatusOr<std::unique_ptr<handover::NextBinary>> next =
      handover::NextBinary::Check(program_, fields);
  if (!next.ok()) return Finish(next.status());
  next_ = *std::move(next);
  check_until_ms_ = control_.timers_.now() + kCheckMs;
}

void Upgrader::OnChecked() {
  timer_.Disarm();
  phase_ = Phase::kHandingOver;
  const handover::Features unwanted = control_.options().upgrade_keeps_tls ? 0 : handover::kTls;
  handover_.set_features(next_->features() & ~unwanted);
  if (request_.is_dry_run()) {
    return handover_.Count([this] {
      Finish("Martlet " + other_version_ + " at " + program_.path + " can take over from " +
             kVersion + "\n" + DescribeStaying());
    });
  }
  LOG_INFO(control_.shared_.log, "Upgrading from Martlet %s to %s", kVersion,
           other_version_.c_str());
  control_.notifier_.Send("STATUS=Upgrading in place");
  handover_.Begin(control_.options().lame_duck_grace_period);
}

void Upgrader::Pause() {
  LOG_DEBUG(control_.shared_.log, "Upgrade: closing the streams");
  is_paused_ = true;
  control_.layer_tasks_->TrimHeaps();
  control_.system_desk_->Suspend();
  if (control_.monitor_ != nullptr) control_.monitor_->Suspend();
}

void Upgrader::Suspend() {
  LOG_DEBUG(control_.shared_.log, "Upgrade: closing the connections that cannot stay");
  control_.leaves_->Suspend();
  if (control_.cluster_ != nullptr) control_.cluster_->Suspend();
  if (control_.gateways_ != nullptr) control_.gateways_->Suspend();
}

bool Upgrader::IsIdle() const {
  if (!handover_.is_suspended()) {
    return control_.system_desk_->is_idle() && !control_.layer_tasks_->is_trimming() &&
           (control_.monitor_ == nullptr || control_.monitor_->is_idle());
  }
  return control_.resolver_->is_idle() && control_.leaves_->is_idle() &&
         (control_.cluster_ == nullptr || control_.cluster_->is_idle()) &&
         (control_.gateways_ == nullptr || control_.gateways_->is_idle());
}

std::string Upgrader::DescribeStaying() const {
  const auto both = [](const shard::Staying::Count& count) {
    return std::to_string(count.stay) + " stay, " + std::to_string(count.reconnect) + " reconnect";
  };
  const shard::Staying& staying = handover_.staying();
  return "clients: " + both(staying.clients) + "; routes: " + both(staying.routes) +
         "; leaf node connections: " + both(staying.links) +
         (control_.gateways_ == nullptr ? "" : "; gateways: " + both(staying.gateways));
}

bool Upgrader::PassesOn(int signal) {
  if (phase_ == Phase::kIdle || phase_ == Phase::kFinishing) return false;
  const absl::Status why = absl::CancelledError("the server is shutting down");
  if (phase_ != Phase::kHandingOver) {
    Finish(why);
  } else if (!handover_.Cancel(why)) {
    if (signal_ != SIGINT) signal_ = signal;
    return true;
  }
  return false;
}

void Upgrader::Finish(const absl::StatusOr<std::string>& result) {
  timer_.Disarm();
  heartbeat_.Disarm();
  next_.reset();
  phase_ = Phase::kIdle;
  if (std::exchange(is_paused_, false)) {
    control_.system_desk_->Resume();
    if (control_.monitor_ != nullptr) control_.monitor_->Open();
  }
  if (!result.ok()) {
    LOG_ERROR(control_.shared_.log, "%s failed: %s",
              request_.is_dry_run() ? "Upgrade check" : "Upgrade",
              std::string(result.status().message()).c_str());
    if (!control_.stopping_)
      control_.notifier_.Send("STATUS=Serving clients; the last upgrade failed");
  }
  results_.Add(request_, result);
  control_.PublishState();
  if (std::exchange(control_.reload_again_, false)) control_.Reload();
}

void Upgrader::OnTakenOver() {
  const uint64_t now_ns = base::MonotonicNanoseconds();
  const auto pause = std::chrono::microseconds((now_ns - std::min(now_ns, frozen_ns_)) / 1000);
  if (failure_.empty()) {
    const std::string done = "Upgraded from Martlet " + other_version_ + " to " + kVersion +
                             "; connections were paused for " + base::GoDuration(pause);
    LOG_INFO(control_.shared_.log, "%s; %s", done.c_str(), report_.c_str());
    report_ = done + "\n" + report_;
  }
  control_.system_desk_->Resume();
  // Each binary begins a new period.
  if (control_.watchdog_ms_ != 0) control_.notifier_.Send("WATCHDOG=1");
  control_.reloader_.invocation().config_file.empty() ? OnReloadEnds(absl::OkStatus())
                                                      : control_.Reload();
}

void Upgrader::OnReloadEnds(const absl::Status& result) {
  if (phase_ != Phase::kFinishing) return;
  if (!failure_.empty()) {
    return Finish(absl::FailedPreconditionError(
        program_.path +
        " has failed to take over, and the previous binary serves again: " + failure_));
  }
  if (result.ok()) return Finish(report_);
  Finish(report_ +
         "\nthe configuration is still the previous one: " + std::string(result.message()));
}

}  // namespace martlet::control
