#include "gateway/own_info.h"

#include <algorithm>
#include <utility>

#include <martlet/version.h>

#include "cluster/route_url.h"
#include "gateway/stream_sharing.h"
#include "proto/route_info.h"

namespace martlet::gateway {

std::string OwnUrl(const Settings& settings) {
  return cluster::JoinHostPort(settings.address.ip, settings.address.port);
}

std::string OwnInfo::Line() const {
  const Settings& settings = core_.settings;
  proto::RouteInfo info;
  info.server_id = settings.server_id;
  info.server_name = settings.server_name;
  info.version = settings.version;
  info.proto = proto::kTracingProto;
  info.host = settings.address.ip;
  info.port = settings.address.port;
  info.headers = settings.headers;
  info.auth_required = !settings.options.user.empty();
  info.tls_required = info.tls_verify = settings.options.tls.enabled;
  info.max_payload = settings.max_payload;
  info.gateway = settings.options.name;
  info.gateway_url = OwnUrl(settings);
  std::vector<std::string>& urls = info.gateway_urls = {info.gateway_url};
  for (const cluster::Neighbourhood::Member& member : core_.neighbours.members) {
    if (urls.size() < kUrlsMax && UrlOfAddress(member.gateway_url) &&
        std::ranges::find(urls, member.gateway_url) == urls.end()) {
      urls.push_back(member.gateway_url);
    }
  }
  info.gateway_nrp = info.gateway_iom = true;
  info.martlet_version = kVersion;
  info.martlet_passes_on = info.martlet_groups = true;
  info.martlet_jetstream = core_.has_streams();
  info.martlet_supercluster = core_.shares_streams();
  info.martlet_jetstreams = ClustersWithStreams(core_);
  std::string line;
  proto::WriteRouteInfo(info, line);
  return line.erase(line.rfind(' '), 1);  // only routes have a blank at the end
}

void OwnInfo::Update() {
  std::string line = Line();
  if (line == line_) return;
  line_ = std::move(line);
  ++edition_;
  for (auto& [id, link] : core_.links) {
    // A nats-server expects only one INFO from the server that has dialled it.
    if (link.up() && (!link.is_outbound || link.is_martlet)) Tell(link);
  }
}

void OwnInfo::Tell(Link& link) {
  if (std::exchange(link.told_info, edition_) != edition_) core_.Send(link, line_);
}

void OwnInfo::SendConnect(const Link& link) {
  const Settings& settings = core_.settings;
  const auto listed =
      std::ranges::find(settings.options.remotes, link.cluster, &RemoteGatewayOptions::name);
  proto::RouteConnect connect;
  connect.echo = connect.headers = false;
  connect.user = link.user;
  connect.pass = link.password;
  connect.tls_required = settings.options.tls.enabled ||
                         (listed != settings.options.remotes.end() && listed->tls.enabled);
  connect.name = settings.server_id;
  connect.gateway = settings.options.name;
  std::string line;
  proto::WriteRouteConnect(connect, line);
  core_.Send(link, std::move(line));
}

void OwnInfo::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(line_);
  out.Number(edition_);
}

void OwnInfo::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  line_ = fields.Text();
  edition_ = fields.Number(UINT64_MAX / 2);
}

}  // namespace martlet::gateway
