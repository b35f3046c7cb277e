#include "shard/peer/gateway_connection.h"

#include <utility>

#include "base/heap_trim.h"
#include "shard/peer/gateways.h"
#include "shard/shard.h"

namespace martlet::shard {

GatewayConnection::GatewayConnection(Shard& shard, base::UniqueFd fd,
                                     session::GatewaySession::Identity identity)
    : PeerConnection(shard.gateways(), std::move(fd), session_, identity.is_outbound),
      session_(shard.context(), *this, *this, std::move(identity)) {}

GatewayConnection::~GatewayConnection() {
  // The next link may be on another shard, which cannot use what this one's heap keeps of the
  // dropped output. So a slow region would cost max_pending on each shard.
  if (session_.closing() &&
      session_.close_reason() == proto::CloseReason::kSlowConsumerPendingBytes)
    base::TrimHeap();
}

void GatewayConnection::Start(GatewayDial* dial) {
  dial != nullptr ? BeginTls(dial->tls, std::move(dial->hosts))
                  : BeginTls(shard_.context().settings->listeners.gateway_tls, {});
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

const std::vector<std::string>& GatewayConnection::PinsIn(const Options& options) const {
  for (const RemoteGatewayOptions& remote : options.gateway.remotes) {
    if (dialed_ && remote.name == session_.role().cluster && !remote.tls.pinned_certs.empty())
      return remote.tls.pinned_certs;
  }
  return options.gateway.tls.pinned_certs;
}

std::string GatewayConnection::PeerKey() const {
  const proto::TlsFacts* const tls = session_.tls().get();
  return tls == nullptr || tls->certificates.empty() ? "" : tls->certificates.front().spki_sha256;
}

void GatewayConnection::Report(gateway::LinkEvent event) {
  shard_.gateways().Report(std::move(event));
}

void GatewayConnection::LeaveBooks() {
  shard_.RecordClosed(session_);
  PeerConnection::LeaveBooks();
}

}  // namespace martlet::shard
