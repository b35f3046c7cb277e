#include "shard/gateway_connection.h"

#include <memory>
#include <utility>

#include "base/heap_trim.h"
#include "shard/gateways.h"
#include "shard/shard.h"
#include "transport/tls_context.h"

namespace martlet::shard {

session::ShardContext& GatewayConnection::ContextOf(Shard& shard) { return shard.context(); }

GatewayConnection::~GatewayConnection() {
  // The next link may be on another shard, which cannot use what this one's heap keeps of the
  // dropped output. So a slow region would cost max_pending on each shard.
  if (session_.closing() &&
      session_.close_reason() == proto::CloseReason::kSlowConsumerPendingBytes)
    base::TrimHeap();
  shard_.gateways().OnDestroyed(*this);
}

void GatewayConnection::Start(GatewayDial* dial) {
  using transport::TlsLayer;
  session::TlsPointer tls =
      dial != nullptr ? dial->tls : shard_.context().settings->listeners.gateway_tls;
  if (tls != nullptr) {
    shard_.context().timers.Arm(handshake_timer_, delivery::ToMs(tls->options().timeout));
    SetLayer(
        dial != nullptr
            ? std::make_unique<TlsLayer>(std::move(tls), std::move(dial->hosts), *this)
            : std::make_unique<TlsLayer>(std::move(tls), TlsLayer::Terms{.first = true}, *this));
  }
  Open();
}

void GatewayConnection::Export(handover::Writer& out) {
  session_.Export(out);
  ExportLayers(out);
}

void GatewayConnection::Import(handover::Reader& in) {
  session_.Import(in);
  ImportLayers(in);
  OpenHandedOver();
}

bool GatewayConnection::OnHandshake() {
  if (session_.Logs(base::LogLevel::kDebug)) {
    session_.Log(base::LogLevel::kDebug, session_.is_outbound()
                                             ? "Starting TLS gateway client handshake"
                                             : "Starting TLS gateway server handshake");
  }
  return true;
}

void GatewayConnection::OnSecured(proto::TlsFacts tls) {
  handshake_timer_.Disarm();
  if (session_.Logs(base::LogLevel::kDebug)) {
    session_.Log(base::LogLevel::kDebug, "TLS handshake complete");
    session_.Log(base::LogLevel::kDebug,
                 "TLS version " + std::string(tls.version) + ", cipher suite " + tls.cipher_suite);
  }
  session_.set_tls(std::move(tls));
}

void GatewayConnection::OnHandshakeTimeout() {
  session_.Log(base::LogLevel::kError, "TLS gateway handshake error: i/o timeout");
  session_.Close(proto::CloseReason::kTlsHandshakeFailure);
}

void GatewayConnection::LogEnd(const transport::Layer::End& end) {
  std::string text = end.error;
  if (text.starts_with("TLS handshake error: "))
    text.insert(std::string_view("TLS ").size(), "gateway ");
  session_.Log(base::LogLevel::kError, text);
}

void GatewayConnection::Report(gateway::LinkEvent event) {
  shard_.gateways().Report(std::move(event));
}

void GatewayConnection::LeaveBooks() {
  handshake_timer_.Disarm();
  shard_.RecordClosed(session_);
  session_.Detach();
  shard_.gateways().Forget(*this);
  Report(cluster::LinkClosed{session_.id(), session_.close_reason()});
}

}  // namespace martlet::shard
