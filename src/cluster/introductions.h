// What servers tell each other about the hosts that may enter a route port without a login.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/events.h"
#include "cluster/exported_values.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "cluster/port_gate.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Gossip tells the members of a newcomer, but not the newcomer of the members that will dial it,
/// and it is never taken back. So a Martlet whose port is guarded and its Martlet peers tell each
/// other the hosts that they vouch for: those that they list, or all members if their own port is
/// not guarded. Each such list replaces the one before. For a peer that sends none, its gossip
/// counts. While a listed server is down, its list is passed on for members that start meanwhile.
///
/// Bound:      kTellersMax lists of kHostsMax hosts. A list is kept for a day after its server has
///             gone, so that the others can reconnect while a seed is down.
class Introductions {
 public:
  static constexpr size_t kTellersMax = 256;
  static constexpr size_t kHostsMax = 128;

  Introductions(MeshCore& core, LinkCloser& closer) : core_(core), closer_(closer) {}

  void OnList(const Link& teller, const proto::RouteInfo& info);
  void OnGossip(const Link& teller, const proto::RouteInfo& info);
  /// The links, or the addresses of the configured routes, have changed.
  void OnChange() { has_changed_ = true; }
  void OnUp(const Link& link);
  void OnClosed(const Link& link);
  /// Returns whether the port admits fewer servers than before.
  bool Reload(const Settings& before);
  /// Tells the peers of changes. Call it at the end of each event.
  void Tell();

  Guests guests() const;
  /// The addresses whose links are in doubt after a reload, here or on a peer.
  std::vector<std::string> TakeDoubtful();
  /// Closes the links that an address has only because it was admitted or announced.
  void Expel(const std::string& address, const std::string& why);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);

 private:
  struct Told {
    std::string address;  // of the teller; empty: this host
    std::vector<std::string> hosts;
    bool is_list = false;            // it is no gossip, and its teller keeps it up to date
    uint64_t until_ms = UINT64_MAX;  // once the teller has gone
  };

  struct Sent {
    LinkId link = 0;  // always the same, so that no list overtakes another
    std::optional<std::vector<std::string>> hosts;
  };

  Told* Keep(const Link& teller);
  void ForgetGone();
  bool IsLocal(const std::string& address) const;
  bool IsOwnChoice(const Link& link) const;
  bool IsListed(const Link& link) const;
  bool IsListed(const std::string& address) const;
  std::vector<std::string> Vouched() const;

  MeshCore& core_;
  LinkCloser& closer_;
  std::map<std::string, Told> heard_;  // by server id
  std::map<std::string, Sent> sent_;   // the same
  bool has_changed_ = true;
  bool has_narrowed_ = false;
  bool has_doubts_ = false;  // about all links
  /// Since a reload has left fewer guests, gossip may name a server that is no longer one.
  bool doubts_gossip_ = false;
  std::set<std::string> doubtful_;  // addresses
};

}  // namespace martlet::cluster
