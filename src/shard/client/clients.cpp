#include "shard/client/clients.h"

#include <algorithm>
#include <string>
#include <vector>

#include "auth/callout_rules.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/listener_table.h"
#include "session/login/jwt_login.h"

namespace martlet::shard {

using session::AsClient;

namespace {

const std::vector<std::string>& PinsOfListener(session::ListenerId id, const Options& options) {
  using enum session::ListenerId;
  switch (id) {
    case kLeaves:
      return options.leafnodes.tls.pinned_certs;
    case kWebsocket:
    case kLeafWebsocket:
    case kMqttWebsocket:
      return options.websocket.tls.pinned_certs;
    case kMqtt:
      return options.mqtt.tls.pinned_certs;
    case kClients:
    case kUnixSocket:
      break;
  }
  return options.tls.pinned_certs;
}

}  // namespace

Clients::Clients(session::ShardContext& context) : context_(context) {
  context.callouts = &callouts_;
  context.remote_clients = &remote_;
}

bool Clients::ClosesLast(delivery::Recipient& client) const {
  const session::LeafLink* const link = AsClient(client).leaf();
  return link != nullptr && link->is_up() &&
         (context_.mqtt != nullptr || context_.accounts[AsClient(client).account()].name ==
                                          context_.settings->options.system_account);
}

bool Clients::none() const {
  return std::all_of(context_.clients.begin(), context_.clients.end(),
                     [this](const auto& entry) { return ClosesLast(*entry.second); });
}

void Clients::OnSettings(const session::ServerSettings& before, bool tell_clients) {
  const Options& options = context_.settings->options;
  if (auth::CalloutInputsDiffer(before.options, options)) CloseCalloutClients();
  const LeafOptions& leaves = options.leafnodes;
  const LeafOptions& old_leaves = before.options.leafnodes;
  if (before.options.access != options.access || old_leaves.users != leaves.users ||
      old_leaves.map_certificates != leaves.map_certificates) {
    for (const auto& [id, client] : context_.clients) AsClient(*client).OnAccessChanged();
  }
  CloseUnpinned(before.options);
  const session::Listeners& listeners = context_.settings->listeners;
  if (old_leaves != leaves || before.listeners.leaf_urls != listeners.leaf_urls ||
      before.info.cluster != context_.cluster_name ||
      (leaves.port != 0 && before.listeners.websocket_urls != listeners.websocket_urls)) {
    for (const auto& [id, client] : context_.clients) {
      if (session::LeafLink* const link = AsClient(*client).leaf()) link->OnSettings(before);
    }
  }
  if (!tell_clients) return;
  for (const auto& [id, client] : context_.clients) AsClient(*client).SendInfo();
}

// They connect again, and the service decides anew.
void Clients::CloseCalloutClients() {
  for (const auto& [id, client] : context_.clients) {
    const session::ClientLogin* const login = AsClient(*client).login();
    if (login == nullptr || login->jwt() == nullptr) continue;
    client->Close(delivery::CloseReason::kClientClosed);
  }
}

// Closes the connections whose certificate a reload has taken out of their port's pins.
void Clients::CloseUnpinned(const Options& before) {
  const Options& options = context_.settings->options;
  std::vector<session::ListenerId> changed;
  for (const session::ListenerRow& row : session::ListenerTable()) {
    if (PinsOfListener(row.id, before) != PinsOfListener(row.id, options))
      changed.push_back(row.id);
  }
  if (changed.empty()) return;
  size_t closed = 0;
  for (const auto& [id, client] : context_.clients) {
    const session::ClientIdentity& identity = AsClient(*client).identity();
    if (client->closing() || std::ranges::count(changed, identity.listener()) == 0) continue;
    const session::LeafLink* const link = AsClient(*client).leaf();
    if (link != nullptr && link->solicitation() != nullptr) continue;
    const std::vector<std::string>& pins = PinsOfListener(identity.listener(), options);
    const proto::TlsFacts* const tls = identity.tls();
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

void Clients::OnAccountChanged(subject::AccountId account, const accounts::Version* before) {
  for (const uint64_t id : context_.account_clients.Of(account)) {
    session::ClientSession& client = AsClient(*context_.clients.find(id)->second);
    session::ClientLogin& login = *client.login();
    if (!client.closing() && login.jwt() != nullptr) login.jwt()->OnAccountChanged(before);
    if (client.is_leaf_link()) client.leaf()->OnAccountChanged();
    if (client.closing()) login.LeaveSeat();
  }
  remote_.OnAccountChanged(account, before);
}

void Clients::OnAccountLookedUp(const session::AccountLookup& lookup) {
  const auto found = context_.clients.find(lookup.client);
  if (found == context_.clients.end() || found->second->closing()) return;
  session::ClientSession& client = AsClient(*found->second);
  // Logins number their look-ups from 1.
  if (client.is_leaf_link() && lookup.check == 0) return client.leaf()->OnAccountLookedUp(lookup);
  session::JwtLogin* const jwt = client.login()->jwt();
  if (jwt != nullptr) jwt->OnAccountLookedUp(lookup);
}

void Clients::CloseLink(const leaf::CloseLink& request) {
  const auto found = context_.clients.find(request.link);
  if (found == context_.clients.end()) return;
  if (session::LeafLink* const link = AsClient(*found->second).leaf()) link->CloseFor(request.why);
}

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
    if (context_.mqtt != nullptr && client->is_leaf_link()) continue;  // it carries the wills
    return client->Close(delivery::CloseReason::kServerShutdown);
  }
}

void Clients::CloseSurplus(int64_t count) {
  for (const auto& [id, client] : context_.clients) {
    if (count <= 0) return;
    if (client->closing() || client->is_leaf_link()) continue;
    AsClient(*client).CloseForMaximumConnections();
    --count;
  }
}

void Clients::CloseAll() {
  remote_.Close();
  for (const auto& [id, client] : context_.clients) {
    if (!ClosesLast(*client)) client->Close(delivery::CloseReason::kServerShutdown);
  }
}

void Clients::CloseLastLinks() {
  for (const auto& [id, client] : context_.clients) {
    client->Close(delivery::CloseReason::kServerShutdown);
  }
}

}  // namespace martlet::shard
