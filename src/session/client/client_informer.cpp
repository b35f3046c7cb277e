#include "session/client/client_informer.h"

#include <string>
#include <utility>

#include "session/client/client_session.h"

namespace martlet::session {

using base::LogLevel;

void ClientInformer::Greet(ClientSession& client) const {
  const std::string_view nonce =
      client.login() == nullptr ? std::string_view() : client.login()->nonce();
  const ListenerSettings& port = client.listener();
  if (client.identity().tls() == nullptr || client.identity().websocket() != nullptr ||
      port.info.tls_required) {
    return Send(client, port.first_info, nonce);
  }
  // It has begun with TLS where that is allowed, and so it has to stay.
  proto::ServerInfo info = port.info;
  info.auth_required = port.directory.refuses_strangers();
  info.tls_required = true;
  Send(client, proto::InfoTemplate(info), nonce);
}

void ClientInformer::OnPongSent(ClientSession& client) {
  if (std::exchange(first_pong_sent_, true)) return;
  if (client.wishes().protocol >= 1) SendConnectInfo(client);
}

void ClientInformer::SendUpdate(ClientSession& client) const {
  if (TakesUpdates(client)) Send(client, client.listener().first_info);
}

bool ClientInformer::SendLameDuck(ClientSession& client) const {
  if (!TakesUpdates(client)) return false;
  if (client.Logs(LogLevel::kDebug)) {
    client.Log(LogLevel::kDebug, "Sending Lame Duck Mode info to client");
  }
  Send(client, client.listener().lame_duck_info);
  return true;
}

bool ClientInformer::TakesUpdates(const ClientSession& client) const {
  return !client.closing() && first_pong_sent_ && client.wishes().protocol >= 1;
}

// Clients of the global account have theirs in common.
void ClientInformer::SendConnectInfo(ClientSession& client) const {
  if (client.account() == subject::kGlobalAccount) {
    return Send(client, client.listener().connect_info);
  }
  proto::ServerInfo info = client.listener().info;
  info.connect_info = true;
  info.remote_account = client.context().accounts[client.account()].name;
  info.acc_is_sys = info.remote_account == client.context().settings->options.system_account;
  info.max_payload = client.parser_limits().payload_bytes_max;
  Send(client, proto::InfoTemplate(info));
}

void ClientInformer::Send(ClientSession& client, const proto::InfoTemplate& info,
                          std::string_view nonce) const {
  std::string line;
  info.Append(client.id(), shows_address_ ? client.identity().address().ip : "", nonce, line);
  client.SendLine(line);
}

}  // namespace martlet::session
