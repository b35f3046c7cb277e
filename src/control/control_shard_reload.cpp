// The steps of a reload, from the request to its published result.

#include <string>
#include <utility>

#include "base/clock.h"
#include "control/control_shard.h"
#include "control/monitoring/refusal_diagnoses.h"
#include "control/peer/mesh_settings.h"
#include "ops/log_options.h"
#include "transport/pem_files.h"

namespace martlet::control {
namespace {

std::string ReloadingState(uint64_t now_ns) {
  return "RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now_ns / 1000) +
         "\nSTATUS=Reloading the configuration";
}

// A record between shards holds a control line and a short payload. The rings get their size at the
// start.
absl::Status FitsRings(const Options& running, const Options& wanted, size_t record_bytes_max) {
  const int32_t before = running.max_control_line_bytes;
  const int32_t after = wanted.max_control_line_bytes;
  const size_t most = record_bytes_max / 4 * 3;
  if (after <= before || static_cast<size_t>(after) <= most) return absl::OkStatus();
  return absl::FailedPreconditionError("config reload not supported for MaxControlLine above " +
                                       std::to_string(most) + ": old=" + std::to_string(before) +
                                       ", new=" + std::to_string(after));
}

}  // namespace

// What the mesh has to do with it; the shards have the new settings already.
void ControlShard::ReloadCluster(const Reloader::Next& next) {
  const std::string& configured = next.options.cluster.name;
  const bool keeps = configured.empty();
  cluster_->Reload(MeshSettings(keeps ? cluster_->mesh().cluster_name() : configured,
                                keeps && cluster_->settings().name_dynamic));
}

void ControlShard::Reload() {
  if (stopping_) return;
  if (rollout_.busy() || (upgrader_ != nullptr && upgrader_->holds_reloads())) {
    reload_again_ = true;
    return;
  }
  last_reload_ = {.began_ns = base::MonotonicNanoseconds()};
  notifier_.Send(ReloadingState(loop_->Now()));
  system_desk_->OnReloadBegins();
  const auto given = embedder_ != nullptr ? embedder_->OnReloadBegins() : std::nullopt;
  absl::StatusOr<Reloader::Next> next =
      given ? Reloader::Accept(options(), *given) : reloader_.Read(options());
  // The only parts that can still fail; with them nothing else has happened yet.
  session::Listeners listeners = settings().listeners;
  absl::Status ready =
      next.ok() ? FitsRings(options(), next->options, outbox_.record_bytes_max()) : next.status();
  absl::StatusOr<AccountResolver::Plan> resolved;
  if (ready.ok()) {
    const transport::KeptPemFiles kept(next->files);
    ready = session::ReadCertificates(next->options, listeners);
    if (ready.ok()) resolved = resolver_->Prepare(next->options, std::exchange(next->preload, {}));
    ready.Update(resolved.status());
  }
  if (ready.ok()) {
    ready = shared_.log.Reconfigure(ops::LogOptionsOf(next->options, reloader_.argv0()));
  }
  if (!ready.ok()) {
    LOG_ERROR(shared_.log, "Failed to reload server configuration: %s",
              std::string(ready.message()).c_str());
    return ReportReload(ready);
  }
  reloading_ = *std::move(next);
  // Shards get new settings even if the plan is empty: it compares texts, which leave out such
  // things as the contents of certificates.
  // Client libraries refuse by themselves what is longer than the last INFO allows.
  const bool tell_clients = reloading_->options.max_payload_bytes != options().max_payload_bytes;
  if (reloading_->options.cluster.tls.insecure && !options().cluster.tls.insecure)
    shared_.log.Write(base::LogLevel::kWarning, kInsecureRoutes);
  accounts_.catalog().Configure(reloading_->options);
  resolver_->Reload(reloading_->options, *std::move(resolved));
  accounts_.Flush();
  rollout_.Begin(reloading_->options, listeners, tell_clients);
  leaves_->Configure(options());
}

// The shards work by the new settings: the rest, and what there is to say.
void ControlShard::FinishReload() {
  inquiries_->ShowConfig(settings(), reloading_->digest);
  ForgetRefusals(shared_);
  stapler_->Watch(settings());
  if (cluster_ != nullptr) ReloadCluster(*reloading_);
  if (gateways_ != nullptr) gateways_->Reload(settings());
  reload_effects_.Perform(*reloading_);
  if (upgrader_ != nullptr) upgrader_->SetFiles(std::move(reloading_->files));
  reloading_.reset();
  ReportReload(absl::OkStatus());
}

void ControlShard::ReportReload(const absl::Status& result) {
  last_reload_.error = std::string(result.message());
  inquiries_->ShowReload(!result.ok());
  PublishState();
  notifier_.Send(std::string(kServing) + (result.ok() ? "" : "; the last reload failed"));
  if (!stopping_) system_desk_->OnReloadEnds(result);
  if (embedder_ != nullptr) embedder_->OnReloadEnds(result);
  if (upgrader_ != nullptr) upgrader_->OnReloadEnds(result);
}

// For `martlet config diff --running`, `-sl reload_wait` and `-sl upgrade`.
void ControlShard::PublishState() const {
  ops::PublishedState::Values values;
  for (const auto& [key, text] : config::Describe(options())) values.emplace("config." + key, text);
  // The command line shows no secrets any more, and without them all flags would seem to differ.
  values.emplace("flags", reloader_.invocation().Words());
  last_reload_.AddTo(values);
  if (upgrader_ != nullptr) upgrader_->results().AddTo(values);
  published_.Publish(values);
}

void ControlShard::OnSettingsTaken() {
  if (!rollout_.OnTaken()) return;
  inquiries_->ShowSettings(settings());
  if (reloading_) FinishReload();
  if (std::exchange(reload_again_, false)) Reload();
  if (!stopping_) rollout_.CatchUp();
}

}  // namespace martlet::control
