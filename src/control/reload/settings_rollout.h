// Replaces the settings that all shards read.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <martlet/options.h>

#include "handover/fields.h"
#include "session/server_settings.h"

namespace martlet::control {

/// Builds new settings, has them sent to every shard, and keeps the old ones until all shards have
/// answered. One rollout runs at a time; news from the cluster waits for the next one.
///
/// Ownership:  owns all settings but the first, which outlive it.
/// Thread:     the control shard's.
class SettingsRollout {
 public:
  using Broadcast = std::function<void(const session::ServerSettings& next, bool tell_clients)>;

  SettingsRollout(const session::ServerSettings& first, std::string cluster_name, unsigned shards,
                  Broadcast broadcast)
      : shards_(shards),
        broadcast_(std::move(broadcast)),
        current_(&first),
        cluster_name_(std::move(cluster_name)) {}

  /// The newest settings. While busy(), some shards may not have them yet.
  const session::ServerSettings& current() const { return *current_; }
  bool busy() const { return answers_missing_ > 0; }

  /// `tell_clients`: they get a new INFO. REQUIRES: not busy().
  void Begin(const Options& options, session::Listeners listeners, bool tell_clients);
  /// Counts the answer of one shard. After the last one it returns true, and the old settings are
  /// gone.
  bool OnTaken();

  /// The addresses of all servers, as announced to clients, own ones first.
  void SetClientUrls(std::vector<std::string> urls, std::vector<std::string> websocket_urls);
  /// The leaf ports of the other servers. Clients do not hear of a change.
  void SetLeafUrls(std::vector<std::string> urls);
  void SetClusterName(std::string name);
  /// Begins a rollout if the name or the addresses are outdated, unless one is running.
  void CatchUp();

  /// The name and the addresses.
  void Export(handover::Writer& out) const;
  /// Begins a rollout if they are not those of the first settings. Clients get an INFO only if the
  /// previous binary still owed them one.
  void Import(handover::Reader& in);

 private:
  const unsigned shards_;
  const Broadcast broadcast_;
  const session::ServerSettings* current_;
  std::unique_ptr<const session::ServerSettings> owned_;
  std::unique_ptr<const session::ServerSettings> old_;
  unsigned answers_missing_ = 0;

  std::string cluster_name_;
  std::vector<std::string> client_urls_;
  std::vector<std::string> websocket_urls_;
  std::vector<std::string> leaf_urls_;
  bool urls_new_ = false;  // clients have not heard of them
  bool stale_ = false;
};

}  // namespace martlet::control
