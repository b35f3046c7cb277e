#include "session/login/client_admission.h"

#include <cstdint>
#include <string>
#include <utility>

#include "auth/nkey.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"
#include "session/client/client_subscriber.h"
#include "session/leaf/leaf_link.h"
#include "session/mqtt/mqtt_client.h"
#include "session/system/system_events.h"

namespace martlet::session {
namespace {

using base::LogLevel;

bool HasCredentials(const proto::ConnectInfo& info) {
  return !info.user.empty() || !info.pass.empty() || !info.auth_token.empty() || !info.nkey.empty();
}

// For a client that stays after a reload or a push.
void ApplyNewRights(ClientSession& client) {
  MqttClient* const mqtt = client.mqtt();
  if (mqtt != nullptr) mqtt->OnRightsChanged();
  ClientSubscriber(client).DropForbidden();
  const auth::Membership* const limits = client.account_limits();
  const size_t count = mqtt != nullptr ? mqtt->filters() : client.subscriptions().size();
  if (client.closing() || limits == nullptr || limits->max_subscriptions < 0 ||
      static_cast<int64_t>(count) <= limits->max_subscriptions) {
    return;
  }
  ReportRefusal(client, base::Refusal::kMaxSubscriptions);
  client.Log(LogLevel::kInfo, "maximum subscriptions exceeded");
  client.SendError("maximum subscriptions exceeded");
  client.Close(CloseReason::kMaximumSubscriptionsExceeded);
}

}  // namespace

void ClientAdmission::OnConnect(ClientSession& client, std::string_view text) {
  proto::ConnectInfo info;
  if (connected_) {  // a second CONNECT changes what it names, and keeps the rest
    info.verbose = client.wishes().verbose;
    info.pedantic = client.wishes().pedantic;
    info.echo = client.wishes().echo;
    info.headers = client.wishes().headers;
    info.no_responders = client.wishes().no_responders;
    info.protocol = client.wishes().protocol;
    const ClientIdentity::Words words = client.identity().words();
    info.name = words.name;
    info.lang = words.lang;
    info.version = words.version;
  }
  const absl::Status parsed = proto::ParseConnect(text, info);
  if (!parsed.ok()) {
    client.Log(LogLevel::kError, std::string(parsed.message()));
    return client.Close(CloseReason::kProtocolViolation);
  }
  OnConnect(client, std::move(info));
}

void ClientAdmission::OnConnect(ClientSession& client, proto::ConnectInfo info) {
  if (const proto::WebsocketClient* web = client.identity().websocket()) {
    if (info.user.empty()) info.user = web->user;
    if (info.pass.empty()) info.pass = web->password;
    if (info.auth_token.empty()) info.auth_token = web->token;
    if (info.jwt.empty()) info.jwt = web->jwt;
  }
  // Also before the first CONNECT, subscriptions belong to the user who has made them.
  const bool may_change_user = HasCredentials(info) && client.listener().directory.required();
  if (connected_ || may_change_user) ClientSubscriber(client).DropAll();
  if (client.closing()) return;  // by a record that DropAll() has drained
  client.SetWishes({.verbose = info.verbose,
                    .pedantic = info.pedantic,
                    .echo = info.echo,
                    .headers = info.headers && client.context().settings->options.headers,
                    .no_responders = info.no_responders,
                    .protocol = client.wishes().protocol});
  if (!connected_) client.pinger().OnFirstConnect();
  if (client.login() == nullptr) {
    if (!HasCredentials(info)) return FinishConnect(client, info, ClientLogin::Answer::kYes);
    client.AddLogin();
  }
  // Client libraries expect the answer to their CONNECT before anything else.
  client.pinger().Stop();
  OnLogin(client, client.login()->OnConnect(std::move(info)));
}

void ClientAdmission::OnPasswordChecked(ClientSession& client,
                                        const PasswordCheckedRecord& record) {
  if (client.closing() || client.login() == nullptr) return;
  if (const auto answer = client.login()->OnPasswordChecked(record)) OnLogin(client, *answer);
}

void ClientAdmission::OnAccessChanged(ClientSession& client) {
  if (client.closing()) return;
  if (client.is_leaf_link() && client.leaf()->solicitation() != nullptr) return;
  if (client.login() == nullptr) {
    if (!client.listener().directory.required()) return;
    client.AddLogin();
  }
  if (!client.login()->awaited()) OnLogin(client, client.login()->Judge());
}

void ClientAdmission::OnLogin(ClientSession& client, ClientLogin::Answer answer) {
  if (client.is_leaf_link()) return client.leaf()->OnLogin(answer);
  if (answer == ClientLogin::Answer::kLater) return client.Pause(Wait::kControl);
  client.GoOn(Wait::kControl);
  if (const auto info = client.login()->TakeConnect()) return FinishConnect(client, *info, answer);
  if (answer == ClientLogin::Answer::kYes) return ApplyNewRights(client);
  if (answer == ClientLogin::Answer::kFull) return CloseForFullAccount(client);
  const bool comes_back = answer == ClientLogin::Answer::kMoved || client.login()->user_is_gone();
  if (comes_back) return client.Close(CloseReason::kClientClosed);
  CloseAsUnauthorized(client, client.login()->refusal());
}

void ClientAdmission::FinishConnect(ClientSession& client, const proto::ConnectInfo& info,
                                    ClientLogin::Answer answer) {
  if (client.mqtt() == nullptr) client.pinger().StartEarly();
  const bool accepted = AcceptConnect(client, info, answer);
  if (accepted) client.SetProtocol(static_cast<uint8_t>(info.protocol));
  // Other accounts are told who sends a request, so a client must not keep an earlier user's name.
  const bool names_user =
      accepted && client.login() != nullptr &&
      (client.login()->jwt() != nullptr || !info.user.empty() || !info.nkey.empty());
  if (!std::exchange(connected_, true) || names_user) client.Identify(info);
  if (accepted && client.wishes().verbose) client.SendOk();
  if (accepted) TellConnect(client);
  if (accepted && client.mqtt() != nullptr) client.mqtt()->OnAdmitted();
}

void ClientAdmission::CloseAsUnauthorized(ClientSession& client, CloseReason reason) {
  const bool post_quantum =
      client.login() != nullptr && auth::IsPostQuantumKey(client.login()->nkey());
  std::string detail;
  if (client.login() != nullptr) {
    detail = post_quantum ? std::string(auth::kNoPostQuantumKeys) : client.login()->UserText();
  }
  if (!detail.empty()) detail.insert(0, " - ");
  ReportRefusal(client.context(), base::Refusal::kLogin);
  client.Log(LogLevel::kError, "authentication error" + detail);
  client.SendError("Authorization Violation" + (post_quantum ? detail : ""));
  TellRefusal(client, Name(reason));
  client.Close(reason);
}

void ClientAdmission::CloseForFullAccount(ClientSession& client) {
  client.Log(LogLevel::kError, "maximum account active connections exceeded");
  client.SendError("maximum account active connections exceeded");
  client.Close(CloseReason::kMaximumAccountConnectionsExceeded);
}

bool ClientAdmission::AcceptConnect(ClientSession& client, const proto::ConnectInfo& info,
                                    ClientLogin::Answer answer) {
  if (!info.cluster.empty() && info.lang.empty()) {
    // A server. The reference takes it for a client; its operator then sees a route that carries
    // nothing.
    const int port = client.context().settings->options.cluster.port;
    client.SendError("attempted to connect to client port" +
                     (port > 0 ? ", cluster port is " + std::to_string(port) : ""));
    client.Log(LogLevel::kDebug, "attempted to connect to client port");
    client.Close(CloseReason::kIncorrectPort);
    return false;
  }
  if (answer == ClientLogin::Answer::kFull) {
    CloseForFullAccount(client);
    return false;
  }
  if (answer != ClientLogin::Answer::kYes || info.new_account || !info.account.empty()) {
    CloseAsUnauthorized(client, client.login() == nullptr ? CloseReason::kAuthenticationFailure
                                                          : client.login()->refusal());
    return false;
  }
  if (info.protocol < 0 || info.protocol > 1) {
    client.SendError("invalid client protocol");
    client.Log(LogLevel::kError, "invalid client protocol");
    client.Close(CloseReason::kBadClientProtocolVersion);
    return false;
  }
  if (client.wishes().no_responders && !client.wishes().headers) {
    client.SendError("no responders requires headers support");
    client.Log(LogLevel::kError, "no responders requires headers support");
    client.Close(CloseReason::kNoRespondersRequiresHeaders);
    return false;
  }
  return true;
}

}  // namespace martlet::session
