#include "cluster/missing_peers.h"

#include <optional>
#include <utility>

#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

constexpr size_t kMissingMax = 256;

}  // namespace

void MissingPeers::Add(const proto::RouteInfo& info) {
  const std::optional<base::Url> url = base::ParseUrl(info.ip);
  if (!url || (missing_.size() >= kMissingMax && !missing_.contains(info.server_id))) return;
  Missing& missing = missing_[info.server_id];
  missing.name = info.server_name;
  if (std::exchange(missing.address, url->host) != url->host) missing.leads_to.clear();
}

bool MissingPeers::IsAnnouncedAt(const std::string& server_id, const base::Url& url) const {
  const auto at = missing_.find(server_id);
  return at != missing_.end() && at->second.address == url.host;
}

bool MissingPeers::TellMisled(const std::string& sought, const std::string& leads_to) {
  const auto at = missing_.find(sought);
  if (at == missing_.end() || !at->second.leads_to.empty()) return false;
  if (at->second.name == leads_to) {
    missing_.erase(at);
    return false;
  }
  at->second.leads_to = leads_to.empty() ? "another server" : leads_to;
  const Missing& missing = at->second;
  core_.Say(base::LogLevel::kWarning, "the address of " + missing.name + ", " + missing.address +
                                          ", leads to " + leads_to + ": set cluster_advertise on " +
                                          missing.name);
  return true;
}

void MissingPeers::CheckRouteTo(const proto::RouteInfo& info) {
  for (const auto& [id, link] : core_.links().all()) {
    const bool another = link.up() && link.configured && link.peer_id != info.server_id &&
                         link.peer_name != info.server_name;
    if (!another || !LeadsTo(link.url, info)) continue;
    Add(info);
    TellMisled(info.server_id, link.peer_name);
    return;
  }
}

std::string MissingPeers::Description() const {
  std::string text;
  for (const auto& [id, missing] : missing_) {
    text += text.empty() ? " (no connection to " : ", ";
    text += missing.name;
    text += " at ";
    text += missing.address;
  }
  return text.empty() ? text : text + ")";
}

void MissingPeers::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [id, missing] : missing_) {
    const handover::Writer::Group one(out);
    out.Text(id);
    out.Text(missing.name);
    out.Text(missing.address);
    out.Text(missing.leads_to);
  }
}

void MissingPeers::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader fields = all.Group();
    Missing& missing = missing_[std::string(fields.Text())];
    missing.name = fields.Text();
    missing.address = fields.Text();
    missing.leads_to = fields.Text();
  }
}

}  // namespace martlet::cluster
