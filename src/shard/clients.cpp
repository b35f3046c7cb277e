#include "shard/clients.h"

#include <string>
#include <vector>

#include "session/client/client_session.h"

namespace martlet::shard {

using session::AsClient;

void Clients::OnSettings(const session::ServerSettings& before, bool tell_clients) {
  const Options& options = context_.settings->options;
  if (!(before.options.access == options.access)) {
    for (const auto& [id, client] : context_.clients) AsClient(*client).OnAccessChanged();
  }
  if (before.options.tls.pinned_certs != options.tls.pinned_certs) CloseUnpinned();
  if (!tell_clients) return;
  for (const auto& [id, client] : context_.clients) AsClient(*client).SendInfo();
}

// A reload has changed the list of certificates that are accepted. The port for browsers keeps its
// own.
void Clients::CloseUnpinned() {
  const std::vector<std::string>& pins = context_.settings->options.tls.pinned_certs;
  size_t closed = 0;
  for (const auto& [id, client] : context_.clients) {
    const proto::TlsFacts* const tls = AsClient(*client).identity().tls();
    if (client->closing() || AsClient(*client).identity().websocket() != nullptr) continue;
    if (tls == nullptr ? pins.empty() : tls->IsPinned(pins)) continue;
    client->Close(delivery::CloseReason::kTlsHandshakeFailure);
    ++closed;
  }
  if (closed == 0) return;
  LOG_INFO(context_.log, "Disconnect %zu clients due to pinned certs reload", closed);
}

void Clients::OnPasswordChecked(const session::PasswordCheckedRecord& record) {
  const auto client = context_.clients.find(record.client);
  if (client != context_.clients.end()) AsClient(*client->second).OnPasswordChecked(record);
}

void Clients::OnAccountChanged(subject::AccountId, const accounts::Version*) {}

void Clients::OnAccountLookedUp(const session::AccountLookup&) {}

void Clients::SendLameDuckInfo() {
  for (const auto& [id, client] : context_.clients) AsClient(*client).SendLameDuckInfo();
}

void Clients::Perform(monitor::Piece& piece) {
  using Kind = monitor::Piece::Kind;
  if (piece.kind != Kind::kKick && piece.kind != Kind::kLameDuck) return;
  const auto found = context_.clients.find(piece.cid);
  if (found == context_.clients.end() || found->second->closing()) return;
  piece.matched = 1;
  if (piece.kind == Kind::kKick) return found->second->Close(delivery::CloseReason::kKicked);
  piece.refused = !AsClient(*found->second).SendLameDuckInfo();
}

void Clients::CloseOne() {
  for (const auto& [id, client] : context_.clients) {
    if (client->closing()) continue;  // for a request of the same turn
    return client->Close(delivery::CloseReason::kServerShutdown);
  }
}

void Clients::CloseSurplus(int64_t count) {
  for (const auto& [id, client] : context_.clients) {
    if (count <= 0) return;
    if (client->closing()) continue;
    AsClient(*client).CloseForMaximumConnections();
    --count;
  }
}

void Clients::CloseAll() {
  for (const auto& [id, client] : context_.clients) {
    client->Close(delivery::CloseReason::kServerShutdown);
  }
}

}  // namespace martlet::shard
