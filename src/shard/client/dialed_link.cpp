#include "shard/client/dialed_link.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/go_text.h"
#include "base/url.h"
#include "session/client/client_handover.h"
#include "session/leaf/leaf_link.h"
#include "shard/shard.h"

namespace martlet::shard {

using base::LogLevel;

DialedLink::DialedLink(Shard& shard, base::UniqueFd fd, leaf::LinkId link, session::Peer peer)
    : Connection(shard, std::move(fd), session_),
      session_(shard.context(), *this, link, std::move(peer)) {}

void DialedLink::Start(leaf::Solicitation wanted) {
  const std::vector<session::RemoteTls>& contexts = shard_.context().settings->listeners.remote_tls;
  CHECK(wanted.index < contexts.size());
  tls_ = contexts[wanted.index];
  session_.DialLeaf(std::move(wanted), *this);
  session_.Start(false, {.can_log_in = false});
  Open();
  if (session_.closing()) return;
  const LeafProxyOptions& proxy = solicitation().options->proxy;
  if (proxy.url.empty()) return OnTunnel();
  if (tls_.proxy == nullptr) return BeginTunnel();
  std::vector<std::string> hosts = {base::ParseUrl(proxy.url).value_or(base::Url()).hostname()};
  transport::TlsHost& host = *this;
  Begin(Step::kProxyTls, proxy.tls.timeout,
        std::make_unique<transport::TlsLayer>(tls_.proxy, std::move(hosts), host));
}

const leaf::Solicitation& DialedLink::solicitation() const {
  return *session_.leaf()->solicitation();
}

bool DialedLink::is_websocket() const {
  return solicitation().url.scheme == "ws" || solicitation().url.scheme == "wss";
}

void DialedLink::Begin(Step step, std::chrono::nanoseconds timeout,
                       std::unique_ptr<transport::Layer> layer) {
  step_ = step;
  step_timer_.Disarm();
  shard_.context().timers.Arm(step_timer_, delivery::ToMs(timeout));
  PushLayer(std::move(layer));
}

void DialedLink::BeginTunnel() {
  const LeafRemoteOptions& remote = *solicitation().options;
  std::chrono::nanoseconds timeout = remote.proxy.timeout;
  if (timeout.count() <= 0) timeout = remote.dial_timeout;
  if (timeout.count() <= 0) timeout = shard_.context().settings->options.leafnodes.dial_timeout;
  transport::TunnelHost& host = *this;
  Begin(Step::kTunnel, timeout,
        std::make_unique<transport::TunnelLayer>(solicitation().url.host, remote.proxy.user,
                                                 remote.proxy.password, host));
}

// The hub is at the other end now.
void DialedLink::OnTunnel() {
  const TlsOptions& tls = solicitation().options->tls;
  if (!is_websocket()) return tls.handshake_first ? BeginTls() : HandOver();
  tls.enabled || solicitation().url.scheme == "wss" ? BeginTls() : BeginUpgrade();
}

void DialedLink::BeginTls() {
  if (is_sending()) {
    session_.Log(LogLevel::kError, "TLS leafnode handshake error: plain text is still being sent");
    return session_.Close(proto::CloseReason::kTlsHandshakeFailure);
  }
  // Without a name, the channel would take the part of the server.
  std::vector<std::string> hosts = solicitation().tls_hosts;
  if (hosts.empty()) hosts.push_back(solicitation().url.hostname());
  transport::TlsHost& host = *this;
  const TlsOptions& tls = solicitation().options->tls;
  Begin(Step::kTls, tls.ocsp_peer.verify ? tls.timeout + tls.ocsp_peer.timeout : tls.timeout,
        std::make_unique<transport::TlsLayer>(tls_.hub, std::move(hosts), host));
}

bool DialedLink::OnHandshake() {
  if (step_ == Step::kTls && session_.Logs(LogLevel::kDebug))
    session_.Log(LogLevel::kDebug, "Starting TLS leafnode client handshake");
  return true;
}

void DialedLink::OnSecured(proto::TlsFacts tls) {
  if (step_ == Step::kProxyTls) return BeginTunnel();
  session_.SetTls(std::move(tls));
  is_websocket() ? BeginUpgrade() : HandOver();
}

void DialedLink::BeginUpgrade() {
  using transport::WebsocketDialLayer;
  const LeafRemoteOptions& remote = *solicitation().options;
  const WebsocketDialLayer::Wishes wishes = {.compression = remote.ws_compression,
                                             .no_masking = remote.ws_no_masking};
  transport::WebsocketDialHost& host = *this;
  auto layer = std::make_unique<WebsocketDialLayer>(solicitation().url, wishes, host);
  websocket_ = layer.get();
  Begin(Step::kUpgrade, remote.first_info_timeout, std::move(layer));
}

void DialedLink::CompressFrames(s2::Level level) {
  Encode();  // the INFO that announces it
  frames_->Compress(level, shard_.context().s2);
}

void DialedLink::OnUpgraded(const transport::WebsocketTerms& terms) {
  if (session_.Logs(LogLevel::kDebug)) {
    const auto word = [](bool on) { return std::string(on ? "true" : "false"); };
    session_.Log(LogLevel::kDebug, "Leafnode compression=" + word(terms.compressed) +
                                       " masking=" + word(terms.masks));
  }
  frames_ = &websocket_->frames();
  session_.SetWebsocket({.compresses = terms.compressed});
  session_.leaf()->SetFrameCompressor(*this);
  HandOver();
}

void DialedLink::HandOver() {
  step_ = Step::kNothing;
  step_timer_.Disarm();
  if (!session_.closing()) session_.OnReady();
}

void DialedLink::OnTimeout() {
  if (session_.closing()) return;
  LogFailure(step_ == Step::kTunnel ? "failed to read proxy response: i/o timeout" : "i/o timeout");
  const bool in_tls = step_ == Step::kTls || step_ == Step::kProxyTls;
  session_.Close(in_tls ? proto::CloseReason::kTlsHandshakeFailure
                        : proto::CloseReason::kReadError);
}

void DialedLink::LogEnd(const transport::Layer::End& end) { LogFailure(end.error); }

void DialedLink::LogFailure(std::string why) const {
  constexpr std::string_view kTls = "TLS handshake error: ";
  if (why.starts_with(kTls)) why.erase(0, kTls.size());
  if (step_ == Step::kProxyTls) why.insert(0, "proxy TLS handshake failed: ");
  if (step_ == Step::kProxyTls || step_ == Step::kTunnel) {
    why.insert(0, "Error trying to connect as leafnode to remote server " +
                      base::GoQuote(solicitation().url.host) + ": ");
  }
  if (step_ == Step::kTls) why.insert(0, "TLS leafnode handshake error: ");
  if (step_ == Step::kUpgrade) why.insert(0, "Error soliciting websocket connection: ");
  session_.Log(LogLevel::kError, why);
}

void DialedLink::LeaveBooks() {
  const proto::CloseReason reason = session_.close_reason();
  const bool by_peer = reason == proto::CloseReason::kClientClosed && has_input_ended();
  if (step_ != Step::kNothing && by_peer) LogFailure("EOF");
  step_timer_.Disarm();
  shard_.RecordClosed(session_);
  session_.Detach();
  shard_.admission().Leave(true);
}

bool DialedLink::is_undecided() const { return MayStayLater(session_.start_ns(), 0); }

handover::Features DialedLink::session_needs() const {
  return session::ClientHandover::Needs(session_);
}

void DialedLink::Export(handover::Writer& out) {
  session::ClientHandover::Export(session_, plain_wire(), out);
  ExportLayers(out);
}

void DialedLink::Import(leaf::Solicitation solicitation, handover::Reader& in) {
  session_.DialLeaf(std::move(solicitation), *this);
  session::ClientHandover::Import(session_, in);
  frames_ = ImportLayers(in);
  if (frames_ != nullptr) session_.leaf()->SetFrameCompressor(*this);
  OpenHandedOver();
}

}  // namespace martlet::shard
