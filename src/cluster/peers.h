// The servers of the cluster, and the connections to each of them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/events.h"
#include "cluster/exported_values.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// A server with at least one registered connection.
struct Peer {
  /// The largest pool that a peer can request.
  static constexpr int64_t kPoolMax = 512;

  std::string id;
  bool no_pool = false;
  int64_t pool_size = 1;        // the intended number of connections: the larger of both sizes
  int64_t their_pool_size = 0;  // as announced
  std::map<int64_t, LinkId> slots;
  std::map<std::string, LinkId> dedicated;  // by account
  std::set<std::string> pinned_by_peer;     // accounts that a reload of the peer has pinned
  proto::RouteInfo info;                    // the first one, prepared for gossip
  std::vector<std::string> urls;            // its addresses that are announced to clients
  std::vector<std::string> websocket_urls;  // the same for WebSocket clients
  std::vector<std::string> leaf_urls;       // and for leaf nodes
  uint64_t since_ms = 0;                    // when its first slot was filled
  bool joined_here = false;                 // it connected here by itself, not because of gossip
  bool leaving = false;                     // in lame duck mode

  bool known() const { return !slots.empty(); }
  /// Returns -1 if none is free.
  int64_t FreeSlot() const;
  /// The link in the first used slot, or 0.
  LinkId AnyLink() const { return slots.empty() ? 0 : slots.begin()->second; }
  std::vector<LinkId> Links() const;

  /// Without `slots` and `dedicated`, which follow from the links.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);
};

/// Found by server id.
class Peers {
 public:
  using Map = std::map<std::string, Peer>;

  Peer* Find(const std::string& id);
  Peer& Get(const std::string& id);
  /// Removes a server without connections. Returns false if it has some.
  bool EraseIfUnused(const std::string& id);

  Map& all() { return peers_; }
  const Map& all() const { return peers_; }
  size_t known() const;  // with connections that are not dedicated
  size_t links() const;
  /// The number of connections dedicated to `account`.
  size_t DedicatedTo(const std::string& account) const;

 private:
  Map peers_;
};

}  // namespace martlet::cluster
