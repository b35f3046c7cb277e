#include "cluster/peers.h"

namespace martlet::cluster {

int64_t Peer::FreeSlot() const {
  for (int64_t slot = 0; slot < pool_size; ++slot) {
    if (!slots.contains(slot)) return slot;
  }
  return -1;
}

std::vector<LinkId> Peer::Links() const {
  std::vector<LinkId> links;
  links.reserve(slots.size());
  for (const auto& [slot, link] : slots) links.push_back(link);
  for (const auto& [account, link] : dedicated) links.push_back(link);
  return links;
}

void Peer::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(id);
  out.Flag(no_pool);
  out.Signed(pool_size);
  out.Signed(their_pool_size);
  out.Texts({pinned_by_peer.begin(), pinned_by_peer.end()});
  ExportInfo(info, out);
  out.Texts(urls);
  out.Texts(websocket_urls);
  out.Texts(leaf_urls);
  out.Number(since_ms);
  out.Flag(joined_here);
  out.Flag(leaving);
}

void Peer::Import(handover::Reader& in, const TimeShift& times) {
  handover::Reader fields = in.Group();
  id = fields.Text();
  no_pool = fields.Flag();
  pool_size = fields.Signed();
  their_pool_size = fields.Signed();
  for (const std::string& account : fields.Texts()) pinned_by_peer.insert(account);
  info = ImportInfo(fields);
  urls = fields.Texts();
  websocket_urls = fields.Texts();
  leaf_urls = fields.Texts();
  since_ms = times.ReadPast(fields);
  joined_here = fields.Flag();
  leaving = fields.Flag();
  if (pool_size < 1 || pool_size > kPoolMax) in.Fail("a pool of routes has an invalid size");
}

Peer* Peers::Find(const std::string& id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

Peer& Peers::Get(const std::string& id) {
  Peer& peer = peers_[id];
  peer.id = id;
  return peer;
}

bool Peers::EraseIfUnused(const std::string& id) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return true;
  if (!found->second.slots.empty() || !found->second.dedicated.empty()) return false;
  peers_.erase(found);
  return true;
}

size_t Peers::known() const {
  size_t count = 0;
  for (const auto& [id, peer] : peers_) count += peer.known() ? 1 : 0;
  return count;
}

size_t Peers::links() const {
  size_t count = 0;
  for (const auto& [id, peer] : peers_) count += peer.slots.size() + peer.dedicated.size();
  return count;
}

size_t Peers::DedicatedTo(const std::string& account) const {
  size_t count = 0;
  for (const auto& [id, peer] : peers_) count += peer.dedicated.contains(account) ? 1 : 0;
  return count;
}

}  // namespace martlet::cluster
