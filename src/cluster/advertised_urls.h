// The addresses of other servers that this server announces to clients and leaf nodes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/client_urls.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/peers.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// Collects changes, and announces them at the end of each call of the mesh. A server whose
/// routes an upgrade has closed is still announced for kHeldMs afterwards, so that clients do not
/// forget it while the routes are made again.
class AdvertisedUrls {
 public:
  static constexpr uint64_t kHeldMs = 5000;

  explicit AdvertisedUrls(MeshCore& core) : core_(core) {}

  /// Adds the addresses of the peer in the INFO of `link`, unless this server does not advertise.
  void Add(const Link& link, Peer& peer);
  /// Replaces the addresses that were added for the peer.
  void Replace(const Link& link, Peer& peer);
  void Remove(Peer& peer);
  /// From the next change on, omits this server's own addresses.
  void LeaveOutOwn() { without_own_ = true; }
  /// Call this when the addresses of this server itself have changed.
  void OnOwnChanged() { changed_ |= !told_.urls.empty(); }
  void TellChanges();
  void OnTimer();
  uint64_t NextTimer() const { return held_until_ms_; }

  void Export(handover::Writer& out) const;
  /// REQUIRES: the core has its peers.
  void Import(handover::Reader& in);
  void Resume();

 private:
  void Forget(Peer& peer);
  std::vector<std::string> UsableOf(const Link& link, const std::vector<std::string>& told,
                                    const char* whom = "clients",
                                    const char* key = "client_advertise");

  MeshCore& core_;
  ClientUrls urls_;            // of all peers
  ClientUrls websocket_urls_;  // the same for WebSocket clients
  ClientUrls leaf_urls_;       // and for leaf nodes
  bool changed_ = false;
  bool without_own_ = false;
  TellClients told_;
  TellClients held_;  // counted above, though their servers are not connected
  uint64_t held_until_ms_ = UINT64_MAX;
};

}  // namespace martlet::cluster
