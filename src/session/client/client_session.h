// The client protocol: what a client's operations mean.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/linked_list.h"
#include "delivery/message.h"
#include "delivery/recipient.h"
#include "proto/client_parser.h"
#include "proto/connect_info.h"
#include "session/client/client_identity.h"
#include "session/client/client_informer.h"
#include "session/client/client_pinger.h"
#include "session/client/client_subscriptions.h"
#include "session/client/client_throttle.h"
#include "session/intake.h"
#include "session/login/client_admission.h"
#include "session/login/client_login.h"
#include "session/shard_context.h"

namespace martlet::leaf {
struct Solicitation;
}  // namespace martlet::leaf

namespace martlet::session {

class LeafLink;
class LeafOpener;
class MqttClient;

/// One client connection. It has what shards, the monitor and an upgrade ask of any client:
/// identity, login, subscriptions and back pressure. The input of a link goes to its LeafLink, and
/// that of an MQTT client to its MqttClient. They are parts, not derived classes, because a
/// WebSocket names its protocol only after the session exists.
///
/// It reads the operations of NATS itself, and passes each operation or event to the part whose job
/// it is:
///
///   ClientAdmission, ClientLogin            CONNECT; the user and its permissions
///   ClientPublisher, ClientThrottle         PUB and HPUB; pauses for slow receivers
///   ClientSubscriber, ClientSubscriptions   SUB and UNSUB; the subscriptions
///   ClientInformer, ClientPinger            the server's INFO and PING
///
/// Its base class writes outgoing messages.
///
/// Source: docs/internals/spec/client-protocol.md sections 1 to 8 and 11; reference client.go.
class ClientSession final : public delivery::Recipient, public base::ListNode {
 public:
  ClientSession(ShardContext& context, Transport& transport, uint64_t id, Peer peer,
                ListenerId listener = ListenerId::kClients);

  /// It is a WebSocket client. Before Start().
  void SetWebsocket(proto::WebsocketClient client) { identity_.Learn(std::move(client)); }
  /// It is a client of the Unix socket. Before Start().
  void SetProcess(base::PeerProcess process) { identity_.Learn(process); }
  /// It is a link whose peer has connected to `listener`. Before Start().
  void AcceptLeaf(ListenerId listener);
  /// It is an MQTT client of `listener`. Before Start(), or before it is imported.
  void AcceptMqtt(ListenerId listener);
  /// It is a link that this server has dialled. Before Start().
  void DialLeaf(leaf::Solicitation solicitation, LeafOpener& opener);
  /// Null: it is a client, or has been detached.
  LeafLink* leaf() const { return is_leaf_link_ ? Link() : nullptr; }
  /// Null: it is no MQTT client, has not started, or has been detached.
  MqttClient* mqtt() const;
  /// The initial state of a client whose connection has intermediate layers.
  struct Beginning {
    bool can_log_in = true;     // false: not before OnReady()
    bool gets_info = true;      // false: not before Greet()
    bool shows_address = true;  // false: not before SetAddress(), as it is that of a load balancer
  };
  /// Begins: counts the client, sends the first INFO, arms its timers. `over_limit`: there are too
  /// many connections, it is told so and closed.
  void Start(bool over_limit, const Beginning& beginning);
  void Start(bool over_limit) { Start(over_limit, {}); }
  /// Sends the first INFO.
  void Greet();
  /// From now on it has the usual time to authenticate.
  void OnReady();
  /// Sets the TLS details of the connection.
  void SetTls(proto::TlsFacts tls);
  /// The address reported by a load balancer. None: the balancer itself is the client.
  void SetAddress(std::optional<Peer> address);

  void OnBytes(std::string_view bytes, base::KeptMemory* memory) override;
  void OnResume() override;
  void Detach() override;
  void PrepareOutput() override;
  WriteLimit write_limit() const override;
  void Log(base::LogLevel level, std::string_view text) const override;

  void Expire(Subscription& subscription) override;
  void Stall(uint32_t milliseconds, bool for_each_mib) override {
    throttle_.Stall(milliseconds, for_each_mib);
  }
  void Hold() override { throttle_.Hold(); }
  void Release() override { throttle_.Release(); }

  ShardContext& context() const { return static_cast<ShardContext&>(core_); }

  /// The server's output budget is spent, and this client is furthest behind.
  [[gnu::cold]] void CloseForBudget();
  /// The limit on clients is exceeded.
  [[gnu::cold]] void CloseForMaximumConnections();
  /// The limit on handshakes per second is exceeded.
  [[gnu::cold]] void CloseForThrottling();
  /// It has not authenticated in time.
  [[gnu::cold]] void CloseForAuthenticationTimeout();

  /// A reload has changed who may connect, or what a user may do.
  void OnAccessChanged() { admission_.OnAccessChanged(*this); }
  void OnPasswordChecked(const PasswordCheckedRecord& record) {
    admission_.OnPasswordChecked(*this, record);
  }
  /// The settings of the listener that it connected to.
  const ListenerSettings& listener() const { return context().settings->Of(identity_.listener()); }
  /// The time in which it must authenticate, in milliseconds.
  uint64_t auth_timeout_ms() const;
  /// The key of the client's trusted proxy. Empty: there is none.
  std::string proxy() const { return login() == nullptr ? std::string() : login()->proxy(); }
  /// What the JWT of its user says. All empty if it has none.
  JwtFacts jwt_facts() const { return login() == nullptr ? JwtFacts() : login()->jwt_facts(); }
  /// Its user's account. Messages and subscriptions match only within one account.
  AccountId account() const {
    return login() == nullptr ? subject::kGlobalAccount : login()->account();
  }
  /// Limits of its account; null: there are none but the server's.
  const auth::Membership* account_limits() const {
    const auth::User* const who = user();
    return who == nullptr ? nullptr : &who->account;
  }
  /// Whether its user may publish to the subject. If only as a reply, that counts as one.
  bool MayPublish(std::string_view subject) {
    return login() == nullptr || login()->MayPublish(subject);
  }

  /// Tells the client which servers there are now (INFO), if it can take that.
  void SendInfo() { informer_.SendUpdate(*this); }
  /// Tells the client that the server will go (INFO with ldm), if it can take that.
  bool SendLameDuckInfo() { return informer_.SendLameDuck(*this); }
  [[gnu::noinline]] void SendOk();
  void SendError(std::string_view text);

  const ClientIdentity& identity() const { return identity_; }
  const ClientSubscriptions& subscriptions() const { return subscriptions_; }
  /// The limits for its next operation.
  proto::ParserLimits parser_limits() const;

  /// Times of the monotonic clock: when it came, and when it last sent or got a message, or changed
  /// a subscription.
  uint64_t start_ns() const { return start_ns_; }
  uint64_t last_activity_ns() const { return std::max(last_input_ns_, traffic().last_out_ns); }
  /// Of the last ping, or of the first INFO to the CONNECT; 0: not known. As exact as turns are
  /// long.
  uint64_t round_trip_ns() const { return pinger_.round_trip_ns(); }
  uint32_t stalls() const { return throttle_.stalls(); }

  // For its parts.
  using Session::GoOn;
  using Session::Pause;
  using Session::PauseForRings;
  /// `line` includes its CRLF. An MQTT client gets none; it learns of an error when it is closed.
  void SendLine(std::string_view line);
  void SetWishes(const Wishes& wishes) { wishes_ = wishes; }
  void SetProtocol(uint8_t protocol) { wishes_.protocol = protocol; }
  /// Adds the details of a CONNECT to its identity.
  void Identify(const proto::ConnectInfo& info);
  void OnLoginAnswer(ClientLogin::Answer answer) { admission_.OnLogin(*this, answer); }
  /// Creates the login of a client that started without one.
  void AddLogin() { access_ = std::make_unique<ClientLogin>(*this, false); }
  /// Null: it has none.
  ClientLogin* login() const { return static_cast<ClientLogin*>(access_.get()); }
  ClientSubscriptions& subscriptions() { return subscriptions_; }
  ClientPinger& pinger() { return pinger_; }
  /// When its last message, SUB, UNSUB or PING came.
  uint64_t last_input_ns() const { return last_input_ns_; }

 private:
  friend class ClientHandover;
  friend class LeafInput;
  friend class MqttClient;

  LeafLink* Link() const;
  void StartMqtt(bool over_limit);
  void LeaveTraffic(Account& account) const;
  void Process();
  void Execute(const proto::Op& op);
  void Trace(const proto::Op& op) const;
  void OnPing();

  ClientIdentity identity_;
  Intake<proto::ClientParser> input_;
  // Its padding holds the next two members: a connection nearly fills its size class.
  [[no_unique_address]] ClientSubscriptions subscriptions_;
  ClientAdmission admission_;
  ClientInformer informer_;
  uint64_t last_input_ns_;
  uint64_t start_ns_;
  ClientThrottle throttle_{*this};
  ClientPinger pinger_{*this};
};

/// For the members of ShardCore::clients, and the owners of their subscriptions.
inline ClientSession& AsClient(delivery::Recipient& client) {
  return static_cast<ClientSession&>(client);
}

}  // namespace martlet::session
