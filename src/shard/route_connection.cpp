#include "shard/route_connection.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/net_address.h"
#include "base/url.h"
#include "shard/raft_peers.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

// Gossip tells addresses, but certificates are often valid for names only: then the first
// configured name counts. The reference tries that name, and the address after a mismatch.
std::vector<std::string> AcceptedHosts(const std::string& dialed, const Options& options) {
  if (!base::IsIpAddress(dialed)) return {dialed};
  for (const std::string& route : options.cluster.routes) {
    const auto url = base::ParseUrl(route);
    if (url && !base::IsIpAddress(url->hostname())) return {url->hostname(), dialed};
  }
  return {dialed};
}

}  // namespace

RouteConnection::RouteConnection(Shard& shard, base::UniqueFd fd, cluster::LinkId link,
                                 session::Peer peer, const std::string* dialed_host)
    : Connection(shard, std::move(fd), session_),
      session_(shard.context(), *this, *this, link, std::move(peer), dialed_host != nullptr),
      dialed_(dialed_host != nullptr),
      dialed_host_(dialed_ ? *dialed_host : std::string()) {
  session::TlsPointer tls = shard.context().settings->listeners.route_tls;
  if (tls == nullptr) return;
  shard.context().timers.Arm(handshake_timer_, delivery::ToMs(tls->options().timeout));
  const Options& options = shard.context().settings->options;
  SetLayer(dialed_ ? std::make_unique<transport::TlsLayer>(
                         std::move(tls), AcceptedHosts(*dialed_host, options), *this)
                   : std::make_unique<transport::TlsLayer>(
                         std::move(tls), transport::TlsLayer::Terms{.first = true}, *this));
}

RouteConnection::RouteConnection(Shard& shard, base::UniqueFd fd,
                                 session::RouteHandover::Identity identity)
    : Connection(shard, std::move(fd), session_),
      session_(shard.context(), *this, *this, identity.id, std::move(identity.peer),
               identity.solicited),
      dialed_(identity.solicited) {}

RouteConnection::~RouteConnection() { shard_.routes().OnDestroyed(*this); }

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

void RouteConnection::Start() {
  session_.Start();
  Open();
}

// Source: docs/internals/spec/cluster-behaviour.md section 16.
bool RouteConnection::OnHandshake() {
  if (session_.Logs(base::LogLevel::kDebug)) {
    session_.Log(base::LogLevel::kDebug, dialed_ ? "Starting TLS route client handshake"
                                                 : "Starting TLS route server handshake");
  }
  return true;
}

void RouteConnection::OnSecured(proto::TlsFacts tls) {
  handshake_timer_.Disarm();
  if (!tls.certificates.empty()) peer_key_ = tls.certificates.front().spki_sha256;
  if (!dialed_) tls_ = std::make_shared<const proto::TlsFacts>(tls);
  if (!session_.Logs(base::LogLevel::kDebug)) return;
  session_.Log(base::LogLevel::kDebug, "TLS handshake complete");
  session_.Log(base::LogLevel::kDebug,
               "TLS version " + std::string(tls.version) + ", cipher suite " + tls.cipher_suite);
}

void RouteConnection::OnHandshakeTimeout() {
  session_.Log(base::LogLevel::kError, "TLS route handshake error: i/o timeout");
  session_.Close(proto::CloseReason::kTlsHandshakeFailure);
}

void RouteConnection::LogEnd(const transport::Layer::End& end) {
  constexpr std::string_view kTls = "TLS handshake error: ";
  std::string text = end.error;
  if (text.starts_with(kTls)) text.insert(std::string_view("TLS ").size(), "route ");
  session_.Log(base::LogLevel::kError, text);
}

void RouteConnection::Tell(cluster::Event event) { shard_.routes().Tell(std::move(event)); }

void RouteConnection::OnRouteConnect(proto::RouteConnect connect) {
  Tell(cluster::ConnectCame{link(), std::move(connect), std::move(tls_)});
}

void RouteConnection::OnRouteInfo(proto::RouteInfo info) {
  Tell(cluster::InfoCame{link(), std::move(info)});
}

void RouteConnection::OnRouteError(std::string_view text) {
  Tell(cluster::ErrorCame{link(), std::string(text)});
}

void RouteConnection::OnRoutePong() { Tell(cluster::PongCame{link()}); }

void RouteConnection::OnRouteFrame(std::string_view frame) {
  using proto::RaftOffer;
  if (!RaftOffer::Is(frame.substr(std::min(FramePort::kStampBytes, frame.size()))))
    return shard_.routes().OnFrame(link(), frame);
  // Only who has dialed knows an address of the other side's route port.
  if (!dialed_ || frame.size() != FramePort::kStampBytes + RaftOffer::kBytes) return;
  const session::Peer& peer = session_.peer();
  const std::vector<std::string> hosts = AcceptedHosts(
      dialed_host_.empty() ? peer.ip : dialed_host_, shard_.context().settings->options);
  shard_.routes().OnFrame(link(), RaftPeers::AddressOffer(frame, peer.ip, peer.port, hosts));
}

void RouteConnection::OnRouteRoundTrip(uint64_t ns) {
  Tell(cluster::RoundTrip{link(), std::chrono::nanoseconds(ns)});
}

void RouteConnection::LeaveBooks() {
  handshake_timer_.Disarm();
  session_.Detach();
  shard_.routes().Forget(*this);
  Tell(cluster::LinkClosed{link(), session_.close_reason()});
}

}  // namespace martlet::shard
