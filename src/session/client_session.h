// The client protocol: what a client's operations mean.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/linked_list.h"
#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "delivery/producer_stall.h"
#include "delivery/recipient.h"
#include "proto/client_parser.h"
#include "proto/connect_info.h"
#include "session/client_identity.h"
#include "session/client_login.h"
#include "session/client_subscriptions.h"
#include "session/heartbeat.h"
#include "session/intake.h"
#include "session/shard_context.h"

namespace martlet::session {

/// One client connection.
///
/// It answers operations; its base class writes outgoing messages. ClientPublisher publishes its
/// messages, ClientSubscriptions holds its subscriptions, and ClientLogin knows its identity and
/// permissions.
///
/// Source: docs/spec/client-protocol.md sections 1 to 8 and 11; reference client.go.
class ClientSession final : public delivery::Recipient, public base::ListNode {
 public:
  ClientSession(ShardContext& context, Transport& transport, uint64_t id, Peer peer);

  /// It is a WebSocket client. Before Start().
  void SetWebsocket(proto::WebsocketClient client) { identity_.Learn(std::move(client)); }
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
  WriteLimit write_limit() const override;
  void Log(base::LogLevel level, std::string_view text) const override;

  void Expire(Subscription& subscription) override;
  void Stall(uint32_t milliseconds, bool for_each_mib) override;
  void Hold() override;
  void Release() override;

  ShardContext& context() const { return static_cast<ShardContext&>(core_); }

  /// The server's output budget is spent, and this client is furthest behind.
  void CloseForBudget();
  /// The limit on clients is exceeded.
  void CloseForMaximumConnections();
  /// The limit on handshakes per second is exceeded.
  void CloseForThrottling();
  /// It has not authenticated in time.
  void CloseForAuthenticationTimeout();

  /// A reload has changed who may connect, or what a user may do.
  void OnAccessChanged();
  void OnPasswordChecked(const PasswordCheckedRecord& record);
  /// The settings of the port that it connected to.
  const ListenerSettings& listener() const {
    const ServerSettings& settings = *context().settings;
    return identity_.websocket() != nullptr && settings.websocket ? *settings.websocket : settings;
  }
  /// The time in which it must authenticate, in milliseconds.
  uint64_t auth_timeout_ms() const;
  /// The key of the client's trusted proxy. Empty: there is none.
  std::string proxy() const { return login() == nullptr ? std::string() : login()->proxy(); }
  /// Its user's account. Messages and subscriptions match only within one account.
  AccountId account() const {
    return login() == nullptr ? subject::kGlobalAccount : login()->account();
  }
  /// Limits of its account; null: there are none but the server's.
  const AccountOptions* account_limits() const {
    const auth::User* const who = user();
    return who == nullptr ? nullptr : &who->account;
  }
  /// Whether its user may publish to the subject. If only as a reply, that counts as one.
  bool MayPublish(std::string_view subject) {
    return login() == nullptr || login()->MayPublish(subject);
  }

  /// Tells the client which servers there are now (INFO), if it can take that.
  void SendInfo();
  /// Tells the client that the server will go (INFO with ldm), if it can take that.
  void SendLameDuckInfo();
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
  uint64_t round_trip_ns() const { return heartbeat_.round_trip_ns(); }
  uint32_t stalls() const { return stall_.count(); }

 private:
  ClientLogin* login() const { return static_cast<ClientLogin*>(access_.get()); }

  void LeaveTraffic(Account& account) const;
  void Process();
  void Execute(const proto::Op& op);
  void Trace(const proto::Op& op) const;
  void OnSubscribe(const proto::Op& op);
  void OnUnsubscribe(const proto::Op& op);
  void OnConnect(std::string_view text);
  void OnPing();
  void OnInfo(std::string_view text);
  void OnParseError();

  void OnLogin(ClientLogin::Answer answer);
  void FinishConnect(const proto::ConnectInfo& info, ClientLogin::Answer answer);
  bool AcceptConnect(const proto::ConnectInfo& info, ClientLogin::Answer answer);
  void CloseAsUnauthorized(CloseReason reason = CloseReason::kAuthenticationFailure);
  void CloseForFullAccount();
  void DropForbiddenSubscriptions();
  bool MaySubscribe(const proto::Op& op);

  void SendLine(std::string_view line);
  void SendInfo(const proto::InfoTemplate& info, std::string_view nonce = {});
  void SendConnectInfo();
  bool TakesInfos() const { return !closing() && first_pong_sent_ && wishes_.protocol >= 1; }

  uint64_t ping_interval_ms() const;
  void ArmFirstPing();
  void OnPingTimer();
  void OnStallTimer();

  ClientIdentity identity_;
  Intake<proto::ClientParser> input_;
  ClientSubscriptions subscriptions_;
  Heartbeat heartbeat_;
  ProducerStall stall_;
  bool connected_ = false;  // CONNECT came
  bool shows_address_ = true;
  bool first_pong_sent_ = false;
  uint32_t holds_ = 0;  // routes
  uint64_t held_since_ms_ = 0;
  uint64_t last_input_ns_;  // last message, SUB, UNSUB or PING
  const uint64_t start_ns_;

  base::Timer ping_timer_ = base::Timer::Bind<&ClientSession::OnPingTimer>(this);
  base::Timer stall_timer_ = base::Timer::Bind<&ClientSession::OnStallTimer>(this);
};

/// For the members of ShardCore::clients, and the owners of their subscriptions.
inline ClientSession& AsClient(delivery::Recipient& client) {
  return static_cast<ClientSession&>(client);
}

}  // namespace martlet::session
