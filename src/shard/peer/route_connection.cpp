#include "shard/peer/route_connection.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/url.h"
#include "cluster/route_url.h"
#include "shard/shard.h"
#include "shard/stream/raft_peers.h"

namespace martlet::shard {
namespace {

std::vector<std::string> AcceptedHosts(const std::string& dialed, const Options& options) {
  std::vector<base::Url> routes;
  for (const std::string& route : options.cluster.routes) {
    if (auto url = base::ParseUrl(route)) routes.push_back(*std::move(url));
  }
  return cluster::AcceptedHosts(dialed, routes);
}

}  // namespace

RouteConnection::RouteConnection(Shard& shard, base::UniqueFd fd,
                                 session::RouteHandover::Identity identity)
    : PeerConnection(shard.routes(), std::move(fd), session_, identity.solicited),
      session_(shard.context(), *this, *this, identity.id, std::move(identity.peer),
               identity.solicited) {}

void RouteConnection::Export(handover::Writer& out) {
  session::RouteHandover::Export(session_, out);
  out.Text(dialed_host_);
  out.Text(peer_key_);
  ExportLayers(out);
}

void RouteConnection::Import(handover::Reader& in) {
  session::RouteHandover::Import(session_, in);
  dialed_host_ = in.Text();
  peer_key_ = in.Text();
  ImportLayers(in);
  OpenHandedOver();
}

void RouteConnection::Start(std::string dialed_host) {
  const session::ServerSettings& settings = *shard_.context().settings;
  dialed_host_ = std::move(dialed_host);
  BeginTls(settings.listeners.route_tls, AcceptedHosts(dialed_host_, settings.options));
  session_.Start();
  Open();
}

void RouteConnection::KeepTls(proto::TlsFacts tls) {
  if (!tls.certificates.empty()) peer_key_ = tls.certificates.front().spki_sha256;
  if (!dialed_) tls_ = std::make_shared<const proto::TlsFacts>(std::move(tls));
}

void RouteConnection::Tell(cluster::Event event) { shard_.routes().Tell(std::move(event)); }

void RouteConnection::OnRouteConnect(proto::RouteConnect connect) {
  Tell(cluster::ConnectCame{id(), std::move(connect), std::move(tls_)});
}

void RouteConnection::OnRouteInfo(proto::RouteInfo info) {
  Tell(cluster::InfoCame{id(), std::move(info)});
}

void RouteConnection::OnRouteError(std::string_view text) {
  Tell(cluster::ErrorCame{id(), std::string(text)});
}

void RouteConnection::OnRoutePong() { Tell(cluster::PongCame{id()}); }

void RouteConnection::OnRouteFrame(std::string_view frame) {
  using proto::RaftOffer;
  if (!RaftOffer::Is(frame.substr(std::min(FramePort::kStampBytes, frame.size()))))
    return shard_.routes().OnFrame(id(), frame);
  // Only who has dialed knows an address of the other side's route port.
  if (!dialed_ || frame.size() != FramePort::kStampBytes + RaftOffer::kBytes) return;
  const session::Peer& peer = session_.peer();
  const std::vector<std::string> hosts = AcceptedHosts(
      dialed_host_.empty() ? peer.ip : dialed_host_, shard_.context().settings->options);
  shard_.routes().OnFrame(id(), RaftPeers::AddressOffer(frame, peer.ip, peer.port, hosts));
}

void RouteConnection::OnRouteRoundTrip(uint64_t ns) {
  Tell(cluster::RoundTrip{id(), std::chrono::nanoseconds(ns)});
}

}  // namespace martlet::shard
