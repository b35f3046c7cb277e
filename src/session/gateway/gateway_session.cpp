#include "session/gateway/gateway_session.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "delivery/delivery.h"
#include "delivery/protocol_trace.h"
#include "proto/connect_info.h"
#include "session/gateway/gateway_announcer.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_interest.h"
#include "session/system/barriers.h"
#include "session/system/linked_servers.h"
#include "subject/cluster_scope.h"
#include "subject/move_mark.h"
#include "subject/supercluster.h"

namespace martlet::session {

using base::LogLevel;
using proto::RouteOpKind;

GatewaySession::GatewaySession(ShardContext& context, Transport& transport, GatewayHost& host,
                               Identity identity)
    : GatewayRecipient(context, transport, context.gateway->shared.young,
                       context.gateway->replies.own_prefix()),
      host_(host),
      identity_(std::move(identity)),
      accounts_(context.accounts),
      start_ns_(context.now_ns),
      last_active_ns_(context.now_ns) {}

GatewaySession::~GatewaySession() { DCHECK(!is_registered_); }

void GatewaySession::Register(gateway::Register role) {
  constexpr uint64_t kFirstMs = 1000;
  constexpr uint32_t kSpreadMs = 200;
  if (closing() || is_registered_) return;
  Enter(std::move(role));
  if (announcer_ != nullptr) announcer_->Start();
  context().timers.Arm(ping_timer_, kFirstMs + context().random.Below(kSpreadMs));
  if (!is_outbound()) return;
  TellOfNewcomer(context());
  context().on_system_link();
}

void GatewaySession::Enter(gateway::Register role) {
  role_ = std::move(role);
  is_registered_ = true;
  takes_headers_ = role_.headers;
  is_martlet_ = role_.is_martlet;
  peer_domain_ = subject::DomainOfCluster(role_.cluster);
  cluster_hash_ = ReplyRouter::HashOf(role_.cluster);
  context().gateway->links.push_back(this);
  context().gateway->shared.ack_marks.Add(peer_domain_);
  if (is_outbound()) {
    context().stats.outbound_gateways.Add();
    interest_ = std::make_unique<GatewayInterest>(*this);
    peer_ = &interest_->peer();
    PublishRoundTrip();
    const auto& slow_until = context().gateway->shared.SlowUntil(role_.cluster);
    if (context().now_ns < slow_until.load(std::memory_order_relaxed)) pace_.Distrust();
  }
  SetStreamTerms(role_.streams);
  if (is_outbound()) return;
  context().stats.inbound_gateways.Add();
  context().inbound_gateways.emplace(id(), this);
  announcer_ = std::make_unique<GatewayAnnouncer>(*this, role_.streams);
}

void GatewaySession::SetStreamTerms(gateway::StreamTerms terms) {
  role_.streams = terms;
  shares_plain_ = terms.shares_plain;
  own_domain_ = terms.has_domain ? subject::DomainOfCluster(context().options->gateway.name) : "";
  shares_streams_ = terms.shares_streams;
  keeps_domain_ = terms.keeps_domain;
  if (interest_ != nullptr) {
    keeps_short_acks_ = terms.keeps_short_acks;
    interest_->peer().shares_plain.store(terms.shares_plain, std::memory_order_relaxed);
    interest_->peer().shares_streams.store(terms.shares_streams, std::memory_order_relaxed);
  }
  if (announcer_ != nullptr) announcer_->SetTerms(terms);
}

void GatewaySession::Detach() {
  if (is_registered_) {
    // Messages that were published before the end go out, or are counted as lost.
    context().drain_inbound();
    is_registered_ = false;
    std::erase(context().gateway->links, this);
    context().inbound_gateways.erase(id());
    auto& stats = context().stats;
    (is_outbound() ? stats.outbound_gateways : stats.inbound_gateways).Subtract();
  }
  // A distrusted link does not prolong that, so that a region that has recovered gets its chance.
  if (interest_ != nullptr && !pace_.is_distrusted() && closing() &&
      close_reason() == CloseReason::kSlowConsumerPendingBytes) {
    constexpr uint64_t kDistrustNs = 10'000'000'000;
    context()
        .gateway->shared.SlowUntil(role_.cluster)
        .store(context().now_ns + kDistrustNs, std::memory_order_relaxed);
  }
  const bool wanted_system_api = interest_ != nullptr && interest_->wants_system_api();
  peer_ = nullptr;
  interest_.reset();
  announcer_.reset();
  if (wanted_system_api) host_.Report(gateway::SystemApiWanted{id(), false});
  awaited_pongs_.Clear([this](uint64_t barrier) { context().barriers->OnPong(barrier, false); });
  input_.unread().Clear();
  ReleaseHeld();
  for (base::Timer* const timer : {&ping_timer_, &full_timer_, &rest_timer_, &unmatched_timer_})
    timer->Disarm();
  ForgetRings();
}

// Input ------------------------------------------------------------------------------------------

void GatewaySession::OnBytes(std::string_view bytes, base::KeptMemory* memory) {
  constexpr uint64_t kRestMs = 10;
  if (closing()) return;
  BeginShare();
  input_.Take(*this, bytes, memory, [this] { Process(); });
  EndShare();
  if (is_outbound() || !context().output_budget.spent()) return;
  // Its publishers are out of reach, but the other server notices when nobody reads here.
  if (!rest_timer_.armed()) context().timers.Arm(rest_timer_, kRestMs);
  Pause(Wait::kOthers);
}

void GatewaySession::OnResume() {
  BeginShare();
  input_.Resume(*this, [this] { Process(); });
  EndShare();
}

void GatewaySession::Process() {
  constexpr size_t kTimesThatOfClients = 16;
  const proto::RouteParserLimits limits = {
      .control_line_bytes_max =
          kTimesThatOfClients * static_cast<size_t>(context().options->max_control_line_bytes)};
  proto::RouteOp op;
  context().outbox.ClearDeferred();
  while (!paused() && !closing() && (is_registered_ || MayCome())) {
    const proto::RouteParser::Result result = input_.parser().Next(limits, op);
    if (result == proto::RouteParser::Result::kNeedMore) return;
    if (result == proto::RouteParser::Result::kError) return OnParseError();
    ++context().operation_steps;
    const bool is_message = op.kind == RouteOpKind::kRmsg || op.kind == RouteOpKind::kHmsg;
    if (Logs(LogLevel::kTrace)) [[unlikely]] {
      const bool is_secret = op.kind == RouteOpKind::kConnect;
      Log(LogLevel::kTrace, TraceIn(proto::VerbOf(op.kind),
                                    is_secret ? proto::RedactConnect(op.argument) : op.argument));
    }
    is_message&& announcer_ != nullptr ? OnMessage(op) : Execute(op);
    if (context().outbox.deferred() != 0) [[unlikely]]
      PauseForRings(true);
    CheckShare();
  }
}

// No verb but CONNECT begins with that letter. What else a stranger sends is not even parsed.
bool GatewaySession::MayCome() {
  if (is_outbound() || connect_came_) return true;
  const int first = input_.parser().first_byte();
  if (first < 0 || first == 'C' || first == 'c') return true;
  Refuse("authentication error", CloseReason::kAuthenticationFailure, "Authorization Violation");
  return false;
}

void GatewaySession::Execute(const proto::RouteOp& op) {
  switch (op.kind) {
    case RouteOpKind::kAccountSub:  // of the optimistic mode, which no link here is in
    case RouteOpKind::kAccountUnsub:
      if (is_outbound()) return;
      [[fallthrough]];
    case RouteOpKind::kRoutedSub:
    case RouteOpKind::kRoutedUnsub:
      if (interest_ != nullptr) return OnInterest(op);
      if (!is_registered_) break;
      return Refuse(
          "Received " + std::string(proto::VerbOf(op.kind)) + " from gateway on inbound connection",
          CloseReason::kProtocolViolation);
    case RouteOpKind::kConnect:
      return OnConnect(op.argument);
    case RouteOpKind::kInfo:
      return OnInfo(op.argument);
    case RouteOpKind::kPing:
      if (!held_pongs_.Hold()) SendPong();
      return;
    case RouteOpKind::kPong:
      return OnPong();
    case RouteOpKind::kErr:
      host_.Report(cluster::ErrorCame{id(), std::string(op.argument)});
      return Close(CloseReason::kParseError);
    case RouteOpKind::kOk:
      return OnGroupsLine(op.argument);
    default:
      break;
  }
  const char* const where = !is_registered_ ? " before the gateway connection was registered"
                            : is_outbound() ? " on an outbound gateway connection"
                                            : " on an inbound gateway connection";
  Refuse("Received " + std::string(proto::VerbOf(op.kind)) + where, CloseReason::kProtocolViolation,
         "Unknown Protocol Operation");
}

void GatewaySession::OnConnect(std::string_view text) {
  if (is_outbound() || (std::exchange(connect_came_, true) && !is_registered_)) return;
  absl::StatusOr<proto::RouteConnect> connect = proto::ReadRouteConnect(text);
  if (!connect.ok())
    return Refuse(std::string(connect.status().message()), CloseReason::kProtocolViolation);
  awaits_login_ = !is_registered_;
  if (awaits_login_) {
    Pause(Wait::kControl);
    context().timers.Arm(ping_timer_, delivery::Transport::kPeerCheckMs);
  }
  host_.Report(cluster::ConnectCame{id(), *std::move(connect), tls_});
}

void GatewaySession::OnInfo(std::string_view text) {
  absl::StatusOr<proto::RouteInfo> info = proto::ReadRouteInfo(text);
  if (!info.ok())
    return Refuse(std::string(info.status().message()), CloseReason::kProtocolViolation);
  if (info->gateway_cmd == proto::kGatewayInterestBegins ||
      info->gateway_cmd == proto::kGatewayInterestEnds)
    return;
  if (!is_registered_) {
    // Until the first PONG, the wait for this line tells which cluster is the nearest.
    if (is_outbound()) heartbeat_.Measure(start_ns_, context().now_ns);
    Pause(Wait::kControl);
  }
  host_.Report(cluster::InfoCame{id(), *std::move(info)});
}

// Interest travels in one direction, so only the outbound side answers.
void GatewaySession::OnGroupsLine(std::string_view argument) {
  const bool apart = GroupAnnouncer::IsArgumentOf(GroupAnnouncer::kApartLine, argument);
  if (interest_ != nullptr && apart) return SendLine(GroupAnnouncer::kApartLine);
  if (announcer_ != nullptr &&
      (apart || GroupAnnouncer::IsArgumentOf(GroupAnnouncer::kTogetherLine, argument)))
    announcer_->TellApart(apart);
}

void GatewaySession::OnInterest(const proto::RouteOp& op) {
  last_active_ns_ = context().now_ns;
  const bool adds = op.kind == RouteOpKind::kRoutedSub;
  const auto account = adds ? accounts_.FindOrAdd(op.account) : accounts_.Find(op.account);
  if (!account) {
    if (adds) Log(LogLevel::kError, "Too many unknown accounts: " + base::GoQuote(op.account));
    return;
  }
  const bool before = interest_->wants_system_api();
  interest_->OnOperation(op, *account);
  if (adds && !subject::TagInMoveGroup(op.queues).empty()) FlushShards();
  if (interest_->wants_system_api() != before)
    host_.Report(gateway::SystemApiWanted{id(), !before});
  if (op.subject == subject::kLeaderlessMark && op.account == context().options->system_account)
    host_.Report(gateway::LeaderlessMarked{id(), adds});
}

void GatewaySession::OnParseError() {
  const proto::RouteErrorDetail& detail = input_.parser().error();
  if (detail.error == proto::RouteParseError::kControlLine) {
    return Refuse(proto::RouteErrorText(detail), CloseReason::kMaximumControlLineExceeded,
                  "maximum control line exceeded");
  }
  if (detail.error != proto::RouteParseError::kUnknownOperation)
    return Refuse(proto::RouteErrorText(detail), CloseReason::kProtocolViolation);
  // Without the text, which may be a damaged CONNECT with its password.
  Refuse(is_registered_
             ? "Gateway" + proto::RouteErrorText(detail).substr(std::string_view("Router").size())
             : "Gateway parser ERROR: the peer does not speak the gateway protocol, or expects TLS",
         CloseReason::kProtocolViolation, "Unknown Protocol Operation");
}

void GatewaySession::Refuse(std::string_view text, CloseReason reason, std::string_view error) {
  Log(LogLevel::kError, text);
  if (!error.empty()) SendLine("-ERR '" + std::string(error) + "'\r\n");
  Close(reason);
}

// Output -----------------------------------------------------------------------------------------

void GatewaySession::SendLine(std::string_view line) {
  if (closing()) return;
  outbound().Append(line);
  AfterAppend();
}

void GatewaySession::PrepareOutput() {
  awaits_room_ = !held_.empty() && is_full();
  if (!awaits_room_ && !held_.empty()) ReleaseHeld();
}

// PrepareOutput() is not called while the socket accepts nothing.
void GatewaySession::OnFull() {
  if (!full_timer_.armed()) context().timers.Arm(full_timer_, delivery::GatewayPace::kCheckMs);
}

void GatewaySession::OnFullTimer() {
  if (held_.empty()) return;
  is_full() ? OnFull() : ReleaseHeld();
}

void GatewaySession::ReleaseHeld() {
  for (const auto& [publisher, shard] : std::exchange(held_, {}))
    context().delivery->ReleasePublisher(publisher, shard);
}

WriteLimit GatewaySession::write_limit() const {
  const Options& options = *context().options;
  const auto own = options.gateway.write_deadline;
  return {.deadline = own.count() > 0 ? own : options.write_deadline,
          .whole = options.gateway.close_at_write_deadline};
}

void GatewaySession::Log(LogLevel level, std::string_view text) const {
  context().operation_steps += ShardContext::kLogSteps;
  context().log.Write(level, base::JoinHostPort(peer().ip, peer().port) +
                                 " - gid:" + std::to_string(id()) + " - " + std::string(text));
}

// PING and PONG ----------------------------------------------------------------------------------

std::chrono::nanoseconds GatewaySession::PingInterval(const Options& options) {
  constexpr std::chrono::nanoseconds kLongest = std::chrono::seconds(15);
  const auto own = options.gateway.ping_interval;
  return std::min(own.count() > 0 ? own : options.ping_interval, kLongest);
}

int GatewaySession::PingMax(const Options& options) {
  return options.gateway.ping_max > 0 ? options.gateway.ping_max : options.ping_max;
}

void GatewaySession::OnPingTimer() {
  if (!is_registered_) {  // pings begin with Register(); until then it looks whether the peer waits
    if (!awaits_login_) return;
    if (transport().HasPeerClosed()) return Close(CloseReason::kClientClosed);
    return context().timers.Arm(ping_timer_, delivery::Transport::kPeerCheckMs);
  }
  const Options& options = *context().options;
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Gateway Ping Timer");
  if (heartbeat_.IsStale(PingMax(options))) {
    if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Stale Client Connection - Closing");
    context().stats.stale_gateways.Add();
    SendLine("-ERR 'Stale Connection'\r\n");
    return Close(CloseReason::kStaleConnection);
  }
  awaited_pongs_.OnPingSent();
  heartbeat_.OnPingSent(context().now_ns);
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PING"));
  SendLine("PING\r\n");
  context().timers.Arm(ping_timer_, ToMs(PingInterval(options)));
}

void GatewaySession::AskPong(uint64_t barrier) {
  awaited_pongs_.OnPingSent(barrier);
  SendLine("PING\r\n");
}

// The source of a move takes the PONG after its mark for the end of what is tagged for it. Another
// shard may have matched such a message before the mark, and not have put it into its ring yet.
void GatewaySession::FlushShards() {
  if (!held_pongs_.BeginFlush()) return;
  context().delivery->pick_fence().AfterAll([&links = context().gateway->links, own = id()] {
    const auto found = std::ranges::find(links, own, &GatewaySession::id);
    if (found == links.end()) return;
    GatewaySession& link = **found;
    for (uint32_t left = link.held_pongs_.EndFlush(); left > 0 && !link.closing(); --left)
      link.SendPong();
  });
}

void GatewaySession::SendPong() {
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PONG"));
  SendLine("PONG\r\n");
}

void GatewaySession::OnMoveMark(subject::AccountId account, std::string_view filter,
                                std::string_view tag, bool on) {
  if (on) return incoming_moves_.Begin(account, filter, tag);
  awaited_pongs_.OnPingSent();
  SendLine("PING\r\n");
  incoming_moves_.End(account, filter, tag, awaited_pongs_.sent());
}

void GatewaySession::OnPong() {
  awaited_pongs_.OnPong([this](uint64_t barrier) { context().barriers->OnPong(barrier, true); });
  incoming_moves_.OnPong(awaited_pongs_.answered());
  if (heartbeat_.OnPong(context().now_ns)) PublishRoundTrip();
}

void GatewaySession::PublishRoundTrip() const {
  if (interest_ != nullptr)
    interest_->peer().round_trip_ns.store(round_trip_ns(), std::memory_order_relaxed);
}

}  // namespace martlet::session
