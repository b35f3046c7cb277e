#include "control/reload/reload_effects.h"

#include <algorithm>
#include <set>
#include <string>
#include <unistd.h>
#include <utility>

#include <absl/strings/str_split.h>

#include "base/go_text.h"
#include "cluster/peers.h"
#include "config/adjustments.h"
#include "config/gateway_rules.h"
#include "config/leaf_reload.h"
#include "config/validate.h"

namespace martlet::control {

using delivery::RecordKind;

// The two folders cannot include each other.
static_assert(config::kRoutePoolMax == cluster::Peer::kPoolMax);

void ReloadEffects::Perform(const Reloader::Next& next) {
  if (!next.warnings.empty()) LOG_WARN(shared_.log, "%s", next.warnings.c_str());
  for (const auto& lines : {next.ignored, config::Adjustments(next.options)}) {
    for (const std::string& line : lines) shared_.log.Write(base::LogLevel::kWarning, line);
  }
  for (const config::Change& change : next.plan.changes) {
    LOG_DEBUG(shared_.log, "Configuration: %s: %s -> %s", change.key.c_str(), change.before.c_str(),
              change.after.c_str());
    if (change.key == "max_connections") CloseSurplus(next.options.max_connections);
    if (change.key == "max_payload" && config::IsPayloadDiscouraged(next.options)) {
      shared_.log.Write(base::LogLevel::kWarning, config::kDiscouragedPayload);
    }
    if (change.key == "ports_file_dir") move_ports_file_(next.options.ports_file_dir);
    if (change.key == "pid_file") MovePidFile(next.options.pid_file);
    if (change.key == "proxies") LogProxies(change);
    for (const auto& lines :
         {config::GatewayReloadLines(change), config::LeafReloadLines(change)}) {
      for (const std::string& line : lines) shared_.log.Write(base::LogLevel::kInfo, line);
    }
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

void ReloadEffects::LogProxies(const config::Change& change) const {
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

void ReloadEffects::MovePidFile(const std::string& path) {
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

// Takes from the shards in proportion to what they have.
void ReloadEffects::CloseSurplus(int64_t connections_max) {
  const int64_t connections = shared_.placement.clients();
  int64_t surplus = connections - std::max<int64_t>(0, connections_max);
  if (surplus <= 0) return;
  const int64_t closed = surplus;
  for (unsigned shard = 0; shard < shared_.interconnect.shards() && surplus > 0; ++shard) {
    const int64_t own = shared_.placement.clients(shard);
    const bool last = shard + 1 == shared_.interconnect.shards();
    const int64_t share =
        last ? surplus : std::min(surplus, (closed * own + connections - 1) / connections);
    surplus -= share;
    outbox_.SendPlain(shard, shard::CloseSurplusRecord{RecordKind::kCloseSurplus, share});
  }
  LOG_INFO(shared_.log, "Closed %lld connections to fall within max_connections",
           static_cast<long long>(closed));
}

}  // namespace martlet::control
