// The handshake of the side that listens.
#include <optional>
#include <utility>

#include "base/net_address.h"
#include "leaf/handshake/greetings.h"
#include "leaf/handshake/roles.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_handshake.h"
#include "session/leaf/leaf_link.h"

namespace martlet::session {
namespace {

proto::ConnectInfo LoginIn(const proto::LeafConnect& connect) {
  proto::ConnectInfo login;
  login.verbose = login.pedantic = login.echo = false;
  login.headers = connect.headers;
  login.protocol = connect.protocol;
  login.lang = connect.lang;
  login.version = connect.version;
  login.name = connect.name;
  login.user = connect.user;
  login.pass = connect.pass;
  login.auth_token = connect.auth_token;
  login.nkey = connect.nkey;
  login.sig = connect.sig;
  login.jwt = connect.jwt;
  login.proxy_sig = connect.proxy_sig;
  return login;
}

class AcceptedHandshake final : public LeafHandshake {
 public:
  explicit AcceptedHandshake(LeafLink& link) : link_(link), client_(link.client()) {}

  // No other verbs begin with these letters, so a stranger's other lines are not even parsed.
  bool MayBeginWith(char first) override {
    const leaf::LinkCompression& compression = link_.negotiation();
    const bool takes_info = compression.is_offered() && !compression.is_settled();
    if (first == 'C' || first == 'c' || (takes_info && (first == 'I' || first == 'i'))) return true;
    ClientAdmission::CloseAsUnauthorized(client_);
    return false;
  }

  void OnReady() override { client_.login()->StartClock(); }

  void OnInfo(proto::LeafInfo info) override {
    if (!link_.Negotiate(info.compression) || !link_.negotiation().is_on()) return;
    link_.BeginCompression();
    proto::LeafInfo answer = InfoOfListener(client_);
    answer.nonce = client_.login()->nonce();
    answer.compression = link_.negotiation().Announcement();
    link_.Send(answer);
    OnReady();  // the peer sends its CONNECT only when it has read this
  }

  void OnConnect(std::string_view text) override {
    absl::StatusOr<proto::LeafConnect> connect = proto::ReadLeafConnect(text);
    if (!connect.ok()) return link_.Refuse({.log = std::string(connect.status().message())});
    connect_ = *std::move(connect);
    if (!link_.negotiation().is_settled()) link_.negotiation().Decline(connect_.compress_mode);
    client_.pinger().OnFirstConnect();
    OnLogin(client_.login()->OnConnect(LoginIn(connect_)));
  }

  void OnLogin(ClientLogin::Answer answer) override {
    if (answer == ClientLogin::Answer::kLater) return client_.Pause(Wait::kControl);
    if (answer != ClientLogin::Answer::kYes) {
      proto::ConnectInfo peer;  // for the event
      peer.name = connect_.name;
      peer.version = connect_.version;
      client_.Identify(peer);
      return ClientAdmission::CloseAsUnauthorized(client_, client_.login()->refusal());
    }
    std::optional<proto::ConnectInfo> login = client_.login()->TakeConnect();
    if (!login) return;  // a reload has confirmed it while its account is looked up
    client_.GoOn(Wait::kControl);
    const auth::User* const user = client_.user();
    // A leaf node sends its token as a user name, too.
    if (login->user == login->auth_token && (user == nullptr || user->options.name != login->user))
      login->user.clear();
    client_.Identify(*login);
    if (link_.HasLookedUpAccount()) OnAccountLookedUp();
  }

  void OnAccountLookedUp() override {
    const ServerSettings& settings = *client_.context().settings;
    const std::optional<leaf::Objection> objection =
        leaf::CheckConnect(connect_, settings.info.cluster, settings.options.leafnodes.min_version);
    if (objection) {
      // A leaf node from before 2.8 reads errors only after this INFO.
      if (objection->reason == CloseReason::kMinimumVersionRequired) SendAnswer();
      return link_.Refuse(*objection);
    }
    link_.SetPeer(connect_.name, connect_.server_id);
    if (!link_.CheckAccount() || !link_.TakeSeat()) return;
    SendAnswer();
    const std::string& account = client_.context().accounts[client_.account()].name;
    link_.ComeUp(leaf::RoleOfAccepted(settings.options, connect_, permissions(), account),
                 connect_.domain);
  }

 private:
  PermissionRules permissions() const {
    return client_.user() == nullptr ? PermissionRules() : client_.user()->options.permissions;
  }

  void SendAnswer() {
    const ShardContext& context = client_.context();
    proto::LeafInfo info = InfoOfListener(client_);
    info.connect_info = true;
    info.remote_account = context.accounts[client_.account()].name;
    info.acc_is_sys = info.remote_account == context.settings->options.system_account;
    PermissionRules rules = permissions();
    info.import = std::move(rules.subscribe);
    info.exports = std::move(rules.publish);
    for (SubjectRules* const side : {&info.import, &info.exports})
      side->given = side->given || !side->allow.empty() || !side->deny.empty();
    link_.Send(info);
  }

  LeafLink& link_;
  ClientSession& client_;
  proto::LeafConnect connect_;
};

}  // namespace

std::unique_ptr<LeafHandshake> MakeAcceptedHandshake(LeafLink& link) {
  return std::make_unique<AcceptedHandshake>(link);
}

proto::LeafInfo InfoOfListener(const ClientSession& client) {
  const ServerSettings& settings = *client.context().settings;
  const proto::ServerInfo& port = client.listener().info;
  proto::LeafInfo info = leaf::InfoAbout(settings.info, client.id());
  info.host = port.host;
  info.port = port.port;
  info.auth_required = true;
  info.tls_required = port.tls_required;
  info.tls_verify = port.tls_verify;
  info.info_on_connect = true;
  info.ip = base::JoinHostPort(port.host, port.port);
  if (settings.options.leafnodes.no_advertise) return info;
  info.leafnode_urls = settings.listeners.leaf_urls;
  if (client.identity().websocket() != nullptr) {
    info.ws_connect_urls = settings.listeners.websocket_urls;
  }
  return info;
}

}  // namespace martlet::session
