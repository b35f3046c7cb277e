#include "shard/peer/peer_connection.h"

#include <memory>
#include <utility>

#include "shard/peer/peer_links.h"
#include "shard/shard.h"
#include "transport/tls_context.h"

namespace martlet::shard {

PeerConnection::PeerConnection(PeerLinks& links, base::UniqueFd fd, delivery::Session& session,
                               bool dialed)
    : Connection(links.shard(), std::move(fd), session), dialed_(dialed), links_(links) {}

PeerConnection::~PeerConnection() { links_.OnDestroyed(*this); }

void PeerConnection::BeginTls(session::TlsPointer tls, std::vector<std::string> hosts) {
  using transport::TlsLayer;
  if (tls == nullptr) return;
  shard_.context().timers.Arm(handshake_timer_, delivery::ToMs(tls->options().timeout));
  SetLayer(dialed_
               ? std::make_unique<TlsLayer>(std::move(tls), std::move(hosts), *this)
               : std::make_unique<TlsLayer>(std::move(tls), TlsLayer::Terms{.first = true}, *this));
}

// Source: docs/internals/spec/cluster-behaviour.md section 16.
bool PeerConnection::OnHandshake() {
  if (session().Logs(base::LogLevel::kDebug)) {
    session().Log(base::LogLevel::kDebug, "Starting TLS " + links_.kind() +
                                              (dialed_ ? " client" : " server") + " handshake");
  }
  return true;
}

void PeerConnection::OnSecured(proto::TlsFacts tls) {
  handshake_timer_.Disarm();
  if (session().Logs(base::LogLevel::kDebug)) {
    session().Log(base::LogLevel::kDebug, "TLS handshake complete");
    session().Log(base::LogLevel::kDebug,
                  "TLS version " + std::string(tls.version) + ", cipher suite " + tls.cipher_suite);
  }
  KeepTls(std::move(tls));
}

void PeerConnection::OnHandshakeTimeout() {
  session().Log(base::LogLevel::kError, "TLS " + links_.kind() + " handshake error: i/o timeout");
  session().Close(proto::CloseReason::kTlsHandshakeFailure);
}

void PeerConnection::LogEnd(const transport::Layer::End& end) {
  std::string text = end.error;
  if (text.starts_with("TLS handshake error: "))
    text.insert(std::string_view("TLS ").size(), links_.kind() + " ");
  session().Log(base::LogLevel::kError, text);
}

void PeerConnection::LeaveBooks() {
  handshake_timer_.Disarm();
  session().Detach();
  links_.OnEnded(*this);
}

}  // namespace martlet::shard
