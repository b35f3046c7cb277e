// The gateway protocol on the shard that owns the connection.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/timer_wheel.h"
#include "delivery/carried_accounts.h"
#include "delivery/gateway_recipient.h"
#include "gateway/events.h"
#include "proto/route_parser.h"
#include "proto/tls_facts.h"
#include "session/gateway/incoming_moves.h"
#include "session/gateway/unmatched_messages.h"
#include "session/heartbeat.h"
#include "session/held_pongs.h"
#include "session/intake.h"
#include "session/peer.h"
#include "session/route/awaited_pongs.h"
#include "session/shard_context.h"

namespace martlet::session {

class GatewayAnnouncer;
class GatewayInterest;

/// Takes what a link's session does not decide itself. Implemented by the shard.
class GatewayHost {
 public:
  virtual void Report(gateway::LinkEvent event) = 0;

 protected:
  ~GatewayHost() = default;
};

/// One connection to another cluster. An outbound link takes interest and sends messages, and an
/// inbound one does the reverse. The control shard identifies the peer, and decides whether the
/// link may stay.
///
/// Thread: its shard's.
/// Source: docs/internals/spec/leafnodes.md section 6; reference gateway.go.
class GatewaySession final : public delivery::GatewayRecipient {
 public:
  /// What it takes to construct one.
  struct Identity {
    uint64_t id = 0;
    Peer peer;
    bool is_outbound = false;
  };

  /// REQUIRES: the server has gateways.
  GatewaySession(ShardContext& context, Transport& transport, GatewayHost& host, Identity identity);
  ~GatewaySession() override;

  void OnBytes(std::string_view bytes, base::KeptMemory* memory) override;
  void OnResume() override;
  void Detach() override;
  void PrepareOutput() override;
  WriteLimit write_limit() const override;
  void Log(base::LogLevel level, std::string_view text) const override;

  // Requests from the control shard.
  void Proceed() {
    awaits_login_ = false;
    GoOn(Wait::kControl);
  }
  void Register(gateway::Register role);
  void SetStreamTerms(gateway::StreamTerms terms);
  /// `line` includes its CRLF.
  void SendLine(std::string_view line);
  /// Sends a PING, and notifies the barriers of its PONG or of the link's end.
  void AskPong(uint64_t barrier);
  /// Its announcer has written that a stream begins or ends to move here.
  void OnMoveMark(subject::AccountId account, std::string_view filter, std::string_view tag,
                  bool on);

  ShardContext& context() const { return static_cast<ShardContext&>(core_); }
  uint64_t id() const { return identity_.id; }
  const Peer& peer() const { return identity_.peer; }
  bool is_outbound() const { return identity_.is_outbound; }
  bool is_registered() const { return is_registered_; }
  const gateway::Register& role() const { return role_; }
  /// Null unless it is registered and outbound.
  const GatewayInterest* interest() const { return interest_.get(); }
  /// Null unless it is registered and inbound.
  const GatewayAnnouncer* announcer() const { return announcer_.get(); }
  /// Null: it has no TLS, or the handshake is not over.
  const std::shared_ptr<const proto::TlsFacts>& tls() const { return tls_; }
  void set_tls(proto::TlsFacts tls) { tls_ = std::make_shared<proto::TlsFacts>(std::move(tls)); }

  uint64_t start_ns() const { return start_ns_; }
  /// When the last message went or came, or a change of interest.
  uint64_t last_activity_ns() const { return std::max(last_active_ns_, traffic().last_out_ns); }
  uint64_t round_trip_ns() const { return heartbeat_.round_trip_ns(); }
  static std::chrono::nanoseconds PingInterval(const Options& options);
  static int PingMax(const Options& options);

  // For an upgrade (gateway_handover.cpp). Both byte streams go on where they stopped.
  bool can_stay() const { return is_registered_ && !closing(); }
  /// Takes the unsent output. REQUIRES: can_stay(), and no send is in flight.
  void Export(handover::Writer& out);
  static Identity ImportIdentity(handover::Reader& in);
  /// After ImportIdentity(). Also after a failure, the session must be detached.
  void Import(handover::Reader& in);

 private:
  // gateway_session.cpp
  void Process();
  bool MayCome();
  void Execute(const proto::RouteOp& op);
  void OnConnect(std::string_view text);
  void OnInfo(std::string_view text);
  void OnGroupsLine(std::string_view argument);
  void OnInterest(const proto::RouteOp& op);
  void OnParseError();
  void Refuse(std::string_view text, CloseReason reason, std::string_view error = {});
  void Enter(gateway::Register role);
  void OnPingTimer();
  void FlushShards();
  void SendPong();
  void OnPong();
  void PublishRoundTrip() const;
  void OnFull() override;
  void OnFullTimer();
  void ReleaseHeld();
  void OnRested() { GoOn(Wait::kOthers); }

  // gateway_messages.cpp
  void OnMessage(const proto::RouteOp& op);
  void Count(const Message& message);
  Source SourceOf(Message& message, std::string_view& queues);
  bool Publish(const Message& run, std::optional<std::string_view> queues, const Source& source,
               subject::MatchCache::Memo& memo);
  [[gnu::noinline]] void PublishInspected(proto::RouteOp op, subject::AccountId account,
                                          base::KeptMemory* memory);
  bool Unqualify(std::string_view subject);
  void PublishAdmitted(proto::RouteOp op, subject::AccountId account, base::KeptMemory* memory,
                       bool may_wait);
  void OnUnmatchedTimer();
  void AnswerNoResponders(const Message& request) const;
  std::string_view QualifiedReply(std::string_view reply);

  GatewayHost& host_;
  const Identity identity_;
  gateway::Register role_;
  std::string cluster_hash_;
  std::shared_ptr<const proto::TlsFacts> tls_;
  std::unique_ptr<GatewayInterest> interest_;
  std::unique_ptr<GatewayAnnouncer> announcer_;
  delivery::CarriedAccounts accounts_;
  Intake<proto::RouteParser> input_;
  std::string plain_subject_, qualified_reply_;  // of the message that is being published
  UnmatchedMessages unmatched_;
  IncomingMoves incoming_moves_;

  bool connect_came_ = false;
  bool awaits_login_ = false;  // the control shard has not answered its CONNECT yet
  bool is_registered_ = false;
  Heartbeat heartbeat_;
  AwaitedPongs awaited_pongs_;
  HeldPongs held_pongs_;
  uint64_t start_ns_;
  uint64_t last_active_ns_;
  base::Timer ping_timer_ = base::Timer::Bind<&GatewaySession::OnPingTimer>(this);
  base::Timer full_timer_ = base::Timer::Bind<&GatewaySession::OnFullTimer>(this);
  base::Timer rest_timer_ = base::Timer::Bind<&GatewaySession::OnRested>(this);
  base::Timer unmatched_timer_ = base::Timer::Bind<&GatewaySession::OnUnmatchedTimer>(this);
};

/// For the members of ShardCore::gateways.
inline GatewaySession& AsGateway(delivery::GatewayRecipient& link) {
  return static_cast<GatewaySession&>(link);
}

}  // namespace martlet::session
