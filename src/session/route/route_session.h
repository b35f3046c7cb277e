// The route protocol on the shard that owns the connection.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "delivery/route_recipient.h"
#include "proto/route_info.h"
#include "proto/route_parser.h"
#include "proto/trace_headers.h"
#include "session/heartbeat.h"
#include "session/held_pongs.h"
#include "session/intake.h"
#include "session/interest/route_interest.h"
#include "session/peer.h"
#include "session/route/awaited_pongs.h"
#include "session/route/early_requests.h"
#include "session/route/frame_backlog.h"
#include "session/route/s2_layer.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Takes what a route's session does not decide itself. Implemented by the shard, which passes it
/// on to the control shard.
class RouteHost {
 public:
  /// On an unregistered route, these two calls pause input until Proceed().
  virtual void OnRouteConnect(proto::RouteConnect connect) = 0;
  virtual void OnRouteInfo(proto::RouteInfo info) = 0;
  virtual void OnRouteError(std::string_view text) = 0;
  virtual void OnRoutePong() = 0;
  /// A frame of replication, from a registered route. The bytes are borrowed.
  virtual void OnRouteFrame(std::string_view /*frame*/) {}
  virtual void OnRouteRoundTrip(uint64_t ns) = 0;

 protected:
  ~RouteHost() = default;
};

/// Describes a registered route: its peer and the accounts that it carries.
struct RouteRole {
  std::string peer_name;
  bool headers = false;         // the peer takes HMSG
  std::string account;          // of a dedicated route; empty: see `slot`
  int64_t slot = 0;             // of the pool
  int64_t pool_size = 0;        // below 1: no pool, it carries every account
  proto::SubjectLists exports;  // the peer's
  /// Accounts that it does not carry though their slot is this one: they have routes of their own.
  std::vector<std::string> without;
  bool checks = false;              // the peer takes checks of interest
  bool traces = false;              // the peer traces messages
  bool leaf_origins = false;        // the peer takes LS+ and LMSG
  bool leaf_unsub_origins = false;  // both sides name the origin in LS-
  std::string peer_id = {};
  bool groups_apart = false;  // see GroupAnnouncer
};

/// One connection to another server of the cluster.
///
/// The control shard (cluster::Mesh) identifies the peer and decides whether the route may stay.
/// RouteInterest handles the interest of both servers. This class handles operations, messages,
/// PING and PONG.
///
/// Source: docs/internals/spec/route-protocol.md; reference route.go.
class RouteSession final : public delivery::RouteRecipient {
 public:
  RouteSession(ShardContext& context, Transport& transport, RouteHost& host, uint64_t id, Peer peer,
               bool solicited);
  ~RouteSession() override;

  /// Counts it and arms its timers.
  void Start();

  void OnBytes(std::string_view bytes, base::KeptMemory* memory) override;
  void OnResume() override;
  void Detach() override;
  void PrepareOutput() override;
  WriteLimit write_limit() const override;
  void Log(base::LogLevel level, std::string_view text) const override;

  // Requests from the control shard.
  void Send(std::string_view bytes, bool awaits_pong);
  void Proceed() {
    awaits_login_ = false;
    GoOn(Wait::kControl);
  }
  void CompressOutput(s2::Level level, bool automatic);
  void DecompressInput() { compressed_input_.Begin(input_.unread()); }
  void Register(RouteRole role);
  /// Forgets the peer's interest in accounts that are now `without`: other routes carry it.
  void Reassign(std::string account, int64_t slot, int64_t pool_size,
                const std::vector<std::string>& without);

  /// For barriers: sends a PING after everything that the peer should know by now, and notifies
  /// them, with the given number, when the PONG arrives.
  void AskPong(uint64_t barrier);
  /// The same, and a Martlet first sends all that any of its shards has published.
  void AskFlushedPong(uint64_t barrier);
  /// One of proto::kBarrierAsk and its answers. A nats-server gets none.
  void SendBarrierStep(std::string_view subject, uint64_t barrier);
  /// Called by its RouteInterest: answers the requests that were waiting for this.
  void OnPeerKnowsAll();

  /// For the peer's OnRouteFrame(). False: too many wait, and it is dropped.
  bool SendFrame(std::string_view frame);
  void SendLine(std::string_view line);
  void SendError(std::string_view text);

  uint64_t id() const { return id_; }
  subject::RouteKey key() const { return key_; }
  const Peer& peer() const { return peer_; }
  const std::string& peer_name() const { return peer_name_; }
  bool peer_traces() const { return peer_traces_ && takes_headers_; }
  ShardContext& context() const { return static_cast<ShardContext&>(core_); }
  RouteInterest& interest() { return interest_; }
  const RouteInterest& interest() const { return interest_; }

  uint64_t start_ns() const { return start_ns_; }
  /// When the last message went or came, or a change of interest.
  uint64_t last_activity_ns() const { return std::max(last_active_ns_, traffic().last_out_ns); }
  uint64_t round_trip_ns() const { return heartbeat_.round_trip_ns(); }
  /// Since when a PING has been waiting for its PONG; 0: none is.
  uint64_t silent_since_ns() const { return silent_since_ns_; }
  /// For the monitor: sends a PING, unless the last one is recent or unanswered.
  void Probe();
  /// Input that a pause has left.
  size_t unread_bytes() const {
    return input_.unread().bytes() + compressed_input_.unread().bytes();
  }

 private:
  friend class RouteHandover;

  void TakeCompressed(std::string_view bytes, base::KeptMemory* memory);
  std::string_view ReadCompressed(std::string_view bytes);
  void Process();
  void Execute(const proto::RouteOp& op);
  bool MayCome();
  void OnMessage(const proto::RouteOp& op);
  [[gnu::cold, gnu::noinline]] void OnTraced(const Message& message,
                                             const proto::TraceRequest& request,
                                             std::string_view queues);
  [[gnu::noinline]] void OnPrefixed(const proto::RouteOp& op, Message message,
                                    std::string_view queues);
  void EnterDirectory();
  void OnConnect(std::string_view text);
  void OnInfo(std::string_view text);
  void AnswerPing();
  void SendPong();
  void WriteOwedPongs();
  void OnFlushRequest();
  void OnFlushed();
  void OnPong();
  void OnParseError();
  void OnFull() override;
  void OnFullTimer();
  void ReleaseHeld();
  proto::RouteParserLimits parser_limits() const;

  void RestWhileSpent();
  void OnOthersHadTurn();
  uint64_t PingIntervalMs() const;
  void ArmFirstPing();
  void OnPingTimer();
  void SendPing();

  RouteHost& host_;
  const uint64_t id_;
  const subject::RouteKey key_;
  const Peer peer_;
  const bool solicited_;
  std::string peer_name_;  // once it is registered
  std::string peer_hash_;  // as in the prefix of a reply; empty: unknown
  RouteInterest interest_;

  Intake<proto::RouteParser> input_;
  S2Input compressed_input_;

  bool started_ = false;
  bool registered_ = false;
  bool connect_came_ = false;
  bool awaits_login_ = false;  // the control shard has not answered its CONNECT yet
  bool reports_round_trip_ = false;
  bool peer_traces_ = false;

  FrameBacklog frames_;
  Heartbeat heartbeat_;
  AwaitedPongs awaited_pongs_;  // asked by a barrier, or (0) the control shard
  // When the peer knows everything.
  uint32_t pongs_owed_ = 0;
  std::vector<uint64_t> barriers_to_ask_;
  HeldPongs held_pongs_;

  uint64_t last_active_ns_;
  uint64_t silent_since_ns_ = 0;
  uint64_t start_ns_;
  std::unique_ptr<EarlyRequests> early_requests_;  // null: there was none
  base::Timer ping_timer_ = base::Timer::Bind<&RouteSession::OnPingTimer>(this);
  base::Timer others_timer_ = base::Timer::Bind<&RouteSession::OnOthersHadTurn>(this);
  base::Timer full_timer_ = base::Timer::Bind<&RouteSession::OnFullTimer>(this);
};

/// For the members of ShardCore::routes.
inline RouteSession& AsRoute(delivery::RouteRecipient& route) {
  return static_cast<RouteSession&>(route);
}

}  // namespace martlet::session
