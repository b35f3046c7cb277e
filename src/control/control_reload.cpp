// The control shard's part in a reload, and in the service manager's watchdog.
#include <algorithm>
#include <set>
#include <string>
#include <unistd.h>
#include <utility>

#include <absl/strings/str_split.h>

#include "base/go_text.h"
#include "config/validate.h"
#include "control/control_shard.h"
#include "ops/log_options.h"

namespace martlet::control {

using session::RecordKind;

namespace {

constexpr char kServing[] = "READY=1\nSTATUS=Serving clients";

std::string ReloadingState(uint64_t now_ns) {
  return "RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now_ns / 1000) +
         "\nSTATUS=Reloading the configuration";
}

}  // namespace

void ControlShard::Reload() {
  if (stopping_) return;
  if (facts_missing_ > 0) {
    reload_again_ = true;
    return;
  }
  notifier_.Send(ReloadingState(loop_->Now()));
  const auto given = embedder_ != nullptr ? embedder_->OnReloadBegins() : std::nullopt;
  absl::StatusOr<Reloader::Next> next =
      given ? Reloader::Accept(options(), *given) : reloader_.Read(options());
  // The only parts that can still fail; with them nothing else has happened yet.
  session::Listeners listeners = facts_->listeners;
  absl::Status ready =
      next.ok() ? session::ReadCertificates(next->options, listeners) : next.status();
  if (ready.ok()) {
    ready = shared_.log.Reconfigure(ops::LogOptionsOf(next->options, reloader_.argv0()));
  }
  if (!ready.ok()) {
    LOG_ERROR(shared_.log, "Failed to reload server configuration: %s",
              std::string(ready.message()).c_str());
    notifier_.Send(kServing);
    if (embedder_ != nullptr) embedder_->OnReloadEnds(ready);
    return;
  }
  reloading_ = *std::move(next);
  const bool new_certificates = listeners.tls != nullptr || listeners.websocket_tls != nullptr;
  if (reloading_->plan.changes.empty() && !new_certificates) return FinishReload();
  // Client libraries refuse by themselves what is longer than the last INFO allows.
  const bool tell_clients = reloading_->options.max_payload_bytes != options().max_payload_bytes;
  SendFacts(reloading_->options, listeners, tell_clients);
}

// The shards work by the new settings: the rest, and what there is to say.
void ControlShard::FinishReload() {
  inquiries_->ShowConfig(*facts_, reloading_->digest);
  stapler_->Watch(*facts_);
  if (cluster_ != nullptr) ReloadCluster(*reloading_);
  Perform(*reloading_);
  reloading_.reset();
  PublishState();
  notifier_.Send(kServing);
  if (embedder_ != nullptr) embedder_->OnReloadEnds(absl::OkStatus());
}

void ControlShard::Perform(const Reloader::Next& next) {
  if (!next.warnings.empty()) LOG_WARN(shared_.log, "%s", next.warnings.c_str());
  for (const config::Change& change : next.plan.changes) {
    LOG_DEBUG(shared_.log, "Configuration: %s: %s -> %s", std::string(change.key).c_str(),
              change.before.c_str(), change.after.c_str());
    if (change.key == "max_connections") CloseSurplus(next.options.max_connections);
    if (change.key == "max_payload" && config::IsPayloadDiscouraged(next.options)) {
      shared_.log.Write(base::LogLevel::kWarning, config::kDiscouragedPayload);
    }
    if (change.key == "ports_file_dir") move_ports_file_(next.options.ports_file_dir);
    if (change.key == "pid_file") MovePidFile(next.options.pid_file);
    if (change.key == "proxies") LogProxies(change);
    if (!change.line.empty()) LOG_INFO(shared_.log, "%s", change.line.c_str());
  }
  // The reference says so each time, whether they have changed or not.
  LOG_INFO(shared_.log, "Reloaded: authorization users");
  LOG_INFO(shared_.log, "Reloaded: accounts");
  const auto& changes = next.plan.changes;
  const bool tls_changed = std::any_of(changes.begin(), changes.end(),
                                       [](const config::Change& one) { return one.key == "tls"; });
  if (next.options.tls.enabled || tls_changed) {
    LOG_INFO(shared_.log, "Reloaded: tls = %s", next.options.tls.enabled ? "enabled" : "disabled");
  }
  LOG_INFO(shared_.log, "Reloaded server configuration (%s)", next.digest.c_str());
}

void ControlShard::LogProxies(const config::Change& change) const {
  const auto keys_of = [](const std::string& text) {
    return std::set<std::string>(absl::StrSplit(text, absl::ByAnyChar("[ ]"), absl::SkipEmpty()));
  };
  const std::set<std::string> before = keys_of(change.before);
  const std::set<std::string> after = keys_of(change.after);
  const auto log = [this](const std::set<std::string>& in, const std::set<std::string>& not_in,
                          const char* what) {
    std::string keys;
    for (const std::string& key : in) {
      if (!not_in.contains(key)) keys += (keys.empty() ? "" : " ") + base::GoQuote(key);
    }
    if (keys.empty()) return;
    LOG_INFO(shared_.log, "Reloaded: proxies trusted keys [%s] were %s", keys.c_str(), what);
  };
  log(before, after, "removed");
  log(after, before, "added");
}

void ControlShard::MovePidFile(const std::string& path) {
  pid_file_ = {};
  if (path.empty()) return;
  absl::StatusOr<ops::PidFile> written = ops::PidFile::Write(path, ::getpid());
  if (written.ok()) {
    pid_file_ = *std::move(written);
  } else {
    LOG_ERROR(shared_.log, "Failed to write pidfile: %s",
              std::string(written.status().message()).c_str());
  }
}

void ControlShard::SendFacts(const Options& options, session::Listeners listeners,
                             bool tell_clients) {
  listeners.websocket_urls = websocket_urls_;
  proto::ServerInfo info = facts_->info;
  info.max_payload = options.max_payload_bytes;
  info.cluster = cluster_name_;
  session::SetAddress(options, facts_->listeners.port, info);
  const std::vector<std::string> own = session::ClientUrls(options, facts_->listeners.port);
  info.connect_urls = client_urls_;
  old_facts_ = std::exchange(
      owned_facts_, std::make_unique<const session::ServerSettings>(options, info, listeners, own));
  facts_ = owned_facts_.get();
  facts_stale_ = false;
  facts_missing_ = shared_.interconnect.shards();
  for (unsigned shard = 0; shard < shared_.interconnect.shards(); ++shard) {
    outbox_.SendPlain(shard, shard::FactsRecord{RecordKind::kFacts, facts_, tell_clients});
  }
}

// One change of the facts at a time: what comes meanwhile is done after it.
void ControlShard::UpdateFacts() {
  if (!facts_stale_ || facts_missing_ > 0 || stopping_) return;
  SendFacts(options(), facts_->listeners, std::exchange(client_urls_new_, false));
}

// For `martlet config diff --running`.
void ControlShard::PublishState() const {
  ops::PublishedState::Values values;
  for (const auto& [key, text] : config::Describe(options())) values.emplace("config." + key, text);
  // The command line shows no secrets any more, and without them all flags would seem to differ.
  values.emplace("flags", reloader_.invocation().Words());
  published_.Publish(values);
}

void ControlShard::OnFactsTaken() {
  if (--facts_missing_ > 0) return;
  inquiries_->ShowFacts(*facts_);
  old_facts_.reset();
  if (reloading_) FinishReload();
  if (std::exchange(reload_again_, false)) Reload();
  UpdateFacts();
}

// Takes from the shards in proportion to what they have.
void ControlShard::CloseSurplus(int64_t connections_max) {
  const int64_t connections = shared_.placement.connections();
  int64_t surplus = connections - std::max<int64_t>(0, connections_max);
  if (surplus <= 0) return;
  const int64_t closed = surplus;
  for (unsigned shard = 0; shard < shared_.interconnect.shards() && surplus > 0; ++shard) {
    const int64_t own = shared_.placement.connections(shard);
    const bool last = shard + 1 == shared_.interconnect.shards();
    const int64_t share =
        last ? surplus : std::min(surplus, (closed * own + connections - 1) / connections);
    surplus -= share;
    outbox_.SendPlain(shard, shard::CloseSurplusRecord{RecordKind::kCloseSurplus, share});
  }
  LOG_INFO(shared_.log, "Closed %lld connections to fall within max_connections",
           static_cast<long long>(closed));
}

// A shard that does not turn any more sends no pulse: then the service manager hears nothing, and
// acts. The next round is asked for only when the one before is complete.
void ControlShard::OnWatchdog() {
  if (pulses_missing_ == 0) {
    pulses_missing_ = shared_.interconnect.shards();
    TellAll(RecordKind::kPulse);
  }
  timers_.Arm(watchdog_timer_, watchdog_ms_);
}

}  // namespace martlet::control
