#include "control/upgrader.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <unistd.h>
#include <utility>

#include <martlet/version.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "control/control_shard.h"
#include "control/process_state.h"
#include "handover/record_file.h"

namespace martlet::control {
namespace {

// A log that takes nothing must not lengthen the pause.
constexpr std::chrono::milliseconds kLogTimeout{20};

std::string Describe(const shard::Staying& staying) {
  const auto both = [](const shard::Staying::Count& count) {
    return std::to_string(count.stay) + " stay, " + std::to_string(count.reconnect) + " reconnect";
  };
  return "clients: " + both(staying.clients) + "; routes: " + both(staying.routes) +
         "; leaf node connections: " + both(staying.links);
}

}  // namespace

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
           .cancelled = [this](const absl::Status& why) { Finish(why); }}) {}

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
  OnTimer();
}

void Upgrader::OnTimer() {
  control_.timers_.Arm(timer_, kPollMs);
  if (phase_ == Phase::kWaiting) {
    if (!control_.reloading_ && !control_.reload_again_ && !handover_.busy()) BeginCheck();
    return;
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
  absl::StatusOr<std::unique_ptr<handover::NextBinary>> next =
      handover::NextBinary::Check(program_, fields);
  if (!next.ok()) return Finish(next.status());
  next_ = *std::move(next);
  check_until_ms_ = control_.timers_.now() + kCheckMs;
}

void Upgrader::OnChecked() {
  timer_.Disarm();
  phase_ = Phase::kHandingOver;
  if (request_.is_dry_run()) {
    return handover_.Count([this] {
      Finish("Martlet " + other_version_ + " at " + program_.path + " can take over from " +
             kVersion + "\n" + Describe(handover_.staying()));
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
  control_.system_desk_->Suspend();
  if (control_.monitor_ != nullptr) control_.monitor_->Suspend();
}

void Upgrader::Suspend() {
  LOG_DEBUG(control_.shared_.log, "Upgrade: closing the connections that cannot stay");
  is_suspended_ = true;
  control_.leaves_->Suspend();
  if (control_.cluster_ != nullptr) control_.cluster_->Suspend();
}

bool Upgrader::IsIdle() const {
  if (!is_suspended_) {
    return control_.system_desk_->is_idle() &&
           (control_.monitor_ == nullptr || control_.monitor_->is_idle());
  }
  return control_.resolver_->is_idle() && control_.leaves_->is_idle() &&
         (control_.cluster_ == nullptr || control_.cluster_->is_idle());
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

// The record --------------------------------------------------------------------------------------
// server/successor.cpp and server/server.cpp read it, in this order.

void Upgrader::Execute(const std::vector<handover::Writer>& shards) {
  handover::Writer out;
  ExportStart(out);
  ExportProcess(out);
  control_.shared_.interconnect.accounts().Export(out);
  control_.resolver_->Export(out);
  ExportControl(out);
  handover::KeepOpen(out.descriptors());
  std::vector<const handover::Writer*> parts = {&out};
  for (const handover::Writer& shard : shards) parts.push_back(&shard);
  base::Log& log = control_.shared_.log;
  LOG_DEBUG(log, "Upgrade: handing over");
  log.Flush(kLogTimeout);
  if (signal_ != 0) ::kill(::getpid(), signal_);  // it is blocked, and stays pending
  const absl::Status failed = next_->Execute(parts);
  LOG_FATAL(log, "Upgrade failed, and the server cannot go on: %s",
            std::string(failed.message()).c_str());
  log.Flush();
  std::_Exit(1);
}

void Upgrader::ExportStart(handover::Writer& out) const {
  program_.Export(out);
  config::Export(files_, out);
}

void Upgrader::ExportProcess(handover::Writer& out) const {
  const shard::Shared& shared = control_.shared_;
  const ops::PidFile& pid_file = control_.reload_effects_.pid_file();
  ProcessState state = {.identity = shared.identity,
                        .cluster_name = control_.settings().info.cluster,
                        .first_start_ns = shared.first_start_ns,
                        .next_client_id = shared.placement.next_client_id(),
                        .open_shards = shared.placement.open_shards(),
                        .shards = shared.interconnect.shards(),
                        .filters = shared.index.filters(),
                        .store_lock = store_lock_,
                        .published_state = control_.published_.descriptor(),
                        .pid_file = pid_file.descriptor(),
                        .pid_path = pid_file.path()};
  for (size_t i = 0; i < session::kListenerCount; ++i) {
    const ListenerSocket& socket = control_.sockets_.listeners.values[i];
    state.listeners.values[i] = {socket.fd.get(), socket.file.place()};
  }
  if (control_.monitor_ != nullptr) state.monitor = control_.monitor_->listen_fd();
  if (control_.cluster_ != nullptr) {
    state.cluster = control_.cluster_->listen_fd();
    state.is_name_dynamic = control_.cluster_->settings().name_dynamic;
  }
  state.Export(out);
}

void Upgrader::ExportControl(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(request_.id);
  out.Text(kVersion);
  out.Text(Describe(handover_.staying()));
  out.Number(frozen_ns_);
  results_.Export(out);
  control_.system_desk_->Export(out);
  control_.leaves_->Export(out);
  control_.rollout_.Export(out);
  const handover::Writer::Group cluster(out);
  if (control_.cluster_ != nullptr) control_.cluster_->Export(out);
}

void Upgrader::Import(handover::Reader& in, std::string failure) {
  handover::Reader fields = in.Group();
  phase_ = Phase::kFinishing;
  failure_ = std::move(failure);
  request_.id = fields.As<uint32_t>();
  other_version_ = fields.Text();
  report_ = fields.Text();
  frozen_ns_ = fields.Number();
  results_.Import(fields);
  control_.system_desk_->Import(fields);
  control_.leaves_->Import(fields, control_.options());
  control_.rollout_.Import(fields);
  handover::Reader cluster = fields.Group();
  if (!control_.cluster_start_.fd) return;
  control_.MakeCluster();
  control_.cluster_->Import(cluster);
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
