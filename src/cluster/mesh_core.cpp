#include "cluster/mesh_core.h"

namespace martlet::cluster {

void MeshCore::SetName(const std::string& name, bool dynamic) {
  settings_.name = name;
  settings_.name_dynamic = dynamic;
}

void MeshCore::Dial(Target target, uint64_t delay_ms) {
  if (stopped_ || (apart_ && !target.configured)) return;
  dialer_.Start(std::move(target), delay_ms, now_ms_, *out_);
}

void MeshCore::DialRoutes(const std::vector<base::Url>& routes,
                          const std::vector<std::string>& accounts, bool pool) {
  for (const base::Url& route : routes) {
    if (pool) Dial(Target{.url = route, .configured = true, .account = {}, .sought = {}}, 0);
  }
  if (!pooled()) return;
  for (const std::string& account : accounts) {
    for (const base::Url& route : routes) {
      Dial(Target{.url = route, .configured = true, .account = account, .sought = {}}, 0);
    }
  }
}

void MeshCore::Stop() {
  stopped_ = true;
  dialer_.Stop(*out_);
}

void MeshCore::Say(base::LogLevel level, const Link& link, std::string text) {
  Do(LogLine{.level = level, .link = link.id, .text = std::move(text)});
}

void MeshCore::Say(base::LogLevel level, std::string text) {
  Do(LogLine{.level = level, .link = 0, .text = std::move(text)});
}

void MeshCore::SendTo(const Link& link, std::string bytes) {
  Do(Send{.link = link.id, .bytes = std::move(bytes), .awaits_pong = false});
}

void MeshCore::SendError(const Link& link, std::string_view text) {
  SendTo(link, "-ERR '" + std::string(text) + "'\r\n");
}

void MeshCore::Ping(const Link& link) {
  Do(Send{.link = link.id, .bytes = "PING\r\n", .awaits_pong = true});
}

void MeshCore::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(settings_.name);
  out.Flag(settings_.name_dynamic);
  out.Flag(apart_);
  {
    const handover::Writer::Group peers(out);
    for (const auto& [id, peer] : peers_.all()) {
      const handover::Writer::Group one(out);
      peer.Export(out);
      const handover::Writer::Group links(out);
      for (const LinkId link : peer.Links()) links_.all().at(link).Export(out);
    }
  }
  dialer_.Export(out);
  // The end of these links has not been reported yet, and never will be.
  const handover::Writer::Group unfinished(out);
  for (const auto& [id, link] : links_.all()) {
    if (link.up() || link.no_redial || !(link.solicited || link.retry)) continue;
    ExportTarget({.url = link.url,
                  .configured = link.configured,
                  .account = link.account,
                  .gossip_mode = proto::kGossipOverride,
                  .sought = link.peer_id.empty() ? link.sought : link.peer_id},
                 out);
  }
}

void MeshCore::Import(handover::Reader& in, const TimeShift& times) {
  handover::Reader fields = in.Group();
  settings_.name = fields.Text();
  settings_.name_dynamic = fields.Flag();
  apart_ = fields.Flag();
  for (handover::Reader peers = fields.Group(); peers.more();) ImportPeer(peers, times);
  dialer_.Import(fields, times);
  Actions none;  // the dialer is still suspended
  for (handover::Reader unfinished = fields.Group(); unfinished.more();) {
    dialer_.Start(ImportTarget(unfinished), 0, now_ms_, none);
  }
}

void MeshCore::ImportPeer(handover::Reader& in, const TimeShift& times) {
  handover::Reader fields = in.Group();
  Peer read;
  read.Import(fields, times);
  if (read.id.empty() || read.id == settings_.server_id || peers_.Find(read.id) != nullptr) {
    return in.Fail("a server of the cluster has no id of its own");
  }
  Peer& peer = peers_.Get(read.id);
  peer = std::move(read);
  for (handover::Reader links = fields.Group(); links.more();) {
    Link link;
    link.Import(links, times);
    link.peer_id = peer.id;
    const bool has_place = link.account.empty()
                               ? peer.slots.emplace(link.slot, link.id).second
                               : peer.dedicated.emplace(link.account, link.id).second;
    if (!has_place || link.id == 0 || !links_.all().emplace(link.id, link).second) {
      return in.Fail("two routes have the same number or place");
    }
  }
  if (peer.Links().empty()) in.Fail("a server of the cluster has no route");
}

}  // namespace martlet::cluster
