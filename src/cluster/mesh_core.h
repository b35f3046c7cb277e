// The data that all parts of a mesh share.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log_line.h"
#include "base/random.h"
#include "base/url.h"
#include "cluster/dialer.h"
#include "cluster/events.h"
#include "cluster/exported_values.h"
#include "cluster/link.h"
#include "cluster/links.h"
#include "cluster/peers.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// Settings, time, links, peers, the dialer, and the list of actions. It makes no decisions; the
/// parts do.
///
/// Ownership:  the mesh owns it and lends it to its parts, which it outlives.
/// Invariants: a link in a peer's tables is up, and an up link is in exactly one of them. A waiting
///             link and the holder of its place refer to each other.
class MeshCore {
 public:
  using Actions = std::vector<Action>;

  MeshCore(Settings settings, uint64_t seed)
      : settings_(std::move(settings)), random_(seed), dialer_(settings_, dedicated_, random_) {}
  MeshCore(const MeshCore&) = delete;
  MeshCore& operator=(const MeshCore&) = delete;

  /// Starts each call of the mesh, with the time and the list for actions. 0: the time of the
  /// previous call.
  void Begin(uint64_t now_ms, Actions& out) {
    set_now_ms(now_ms);
    out_ = &out;
  }
  uint64_t now_ms() const { return now_ms_; }
  void set_now_ms(uint64_t now_ms) { now_ms_ = now_ms > now_ms_ ? now_ms : now_ms_; }
  Actions& out() { return *out_; }

  /// With the present name of the cluster.
  const Settings& settings() const { return settings_; }
  /// Returns the previous settings.
  Settings ReplaceSettings(Settings settings) {
    settings.jetstream = settings_.jetstream;
    settings.streams = settings_.streams;
    return std::exchange(settings_, std::move(settings));
  }
  void SetName(const std::string& name, bool dynamic);
  void set_jetstream(bool here) { settings_.jetstream = here; }
  bool pooled() const { return settings_.pool_size >= 1; }
  /// Accounts that may have their own connections. PinnedAccounts sets them.
  const std::set<std::string>& dedicated() const { return dedicated_; }
  void set_dedicated(std::set<std::string> accounts) { dedicated_ = std::move(accounts); }

  base::Random& random() { return random_; }
  Links& links() { return links_; }
  Peers& peers() { return peers_; }

  /// Use Dial() to start its loops.
  Dialer& dialer() { return dialer_; }
  const Dialer& dialer() const { return dialer_; }
  /// Does nothing after the mesh has stopped. A server that is apart connects only to configured
  /// routes.
  void Dial(Target target, uint64_t delay_ms);
  /// Connects to configured routes: once for each of `accounts`, and with `pool` also for the pool.
  void DialRoutes(const std::vector<base::Url>& routes, const std::vector<std::string>& accounts,
                  bool pool);
  /// Whether a reload has removed this server from its cluster: see Isolation.
  bool apart() const { return apart_; }
  void set_apart(bool apart) { apart_ = apart; }
  /// Stops connecting.
  void Stop();
  bool stopped() const { return stopped_; }
  /// From Mesh::Suspend() here until Mesh::Resume() in the next binary.
  bool suspended() const { return dialer_.suspended(); }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);

  void Do(Action action) { out_->push_back(std::move(action)); }
  void Say(base::LogLevel level, const Link& link, std::string text);
  void Say(base::LogLevel level, std::string text);
  void SendTo(const Link& link, std::string bytes);
  void SendError(const Link& link, std::string_view text);
  void Ping(const Link& link);

 private:
  void ImportPeer(handover::Reader& in, const TimeShift& times);

  Settings settings_;
  std::set<std::string> dedicated_;
  base::Random random_;
  Links links_;
  Peers peers_;
  Dialer dialer_;
  bool apart_ = false;
  bool stopped_ = false;
  uint64_t now_ms_ = 0;
  Actions* out_ = nullptr;
};

}  // namespace martlet::cluster
