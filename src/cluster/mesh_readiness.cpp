#include "cluster/mesh_readiness.h"

#include <algorithm>

#include "cluster/exported_values.h"
#include "cluster/route_url.h"

namespace martlet::cluster {

void MeshReadiness::Await() {
  for (const base::Url& url : core_.settings().routes) {
    routes_.push_back({.url = url, .peer_id = {}});
  }
}

void MeshReadiness::OnReached(const Link& link) {
  for (Route& route : routes_) {
    if (SameUrl(route.url, link.url)) route.peer_id = link.peer_id;
  }
}

void MeshReadiness::Check() {
  if (routes_.empty() || core_.stopped()) return;
  const auto stands = [this](const Route& route) { return Stands(route); };
  if (!std::all_of(routes_.begin(), routes_.end(), stands)) return;
  routes_.clear();
  core_.Do(MeshStands{});
}

bool MeshReadiness::Stands(const Route& route) const {
  if (!core_.dialer().IsConfigured(route.url)) return true;  // not since a reload
  if (route.peer_id == core_.settings().server_id || core_.dialer().LeadsHere(route.url)) {
    return true;
  }
  const Peer* peer = core_.peers().Find(route.peer_id);
  return peer != nullptr && peer->known() && repair_.IsComplete(*peer) && HasAnswered(*peer);
}

bool MeshReadiness::HasAnswered(const Peer& peer) const {
  const std::vector<LinkId> ids = peer.Links();
  return std::all_of(ids.begin(), ids.end(),
                     [this](LinkId id) { return core_.links().at(id).answered; });
}

void MeshReadiness::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const Route& route : routes_) {
    const handover::Writer::Group one(out);
    ExportUrl(route.url, out);
    out.Text(route.peer_id);
  }
}

void MeshReadiness::Import(handover::Reader& in) {
  for (handover::Reader routes = in.Group(); routes.more();) {
    handover::Reader fields = routes.Group();
    routes_.push_back({.url = ImportUrl(fields), .peer_id = std::string(fields.Text())});
  }
}

void MeshReadiness::Resume() {
  if (core_.settings().awaits_mesh && routes_.empty()) core_.Do(MeshStands{});
}

}  // namespace martlet::cluster
