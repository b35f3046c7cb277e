// What the operations of a route mean.
#include <optional>
#include <utility>

#include "base/go_text.h"
#include "delivery/delivery.h"
#include "delivery/protocol_trace.h"
#include "delivery/route_exports.h"
#include "proto/connect_info.h"
#include "session/gateway/gateway_context.h"
#include "session/route/route_session.h"
#include "session/routed_message.h"
#include "session/system/barriers.h"
#include "session/trace/traced_runs.h"
#include "session/trace/tracer.h"
#include "subject/subject.h"

namespace martlet::session {

using base::GoQuote;
using base::LogLevel;
using proto::RouteOp;
using proto::RouteOpKind;

namespace {

// Input that is published in one go, at most.
constexpr size_t kRoutedRunBytesMax = 65536;
// Of the names of queue groups that a message may have to be part of a run.
constexpr size_t kQueuesOfRunBytesMax = 1024;

constexpr uint64_t kPingIntervalMaxMs = 30'000;

// Flattened, because GCC spends the inlining budget of the unity block before it reaches this call.
[[gnu::flatten]] inline const subject::MatchResult& MatchInline(subject::MatchCache& cache,
                                                                const Message& message,
                                                                subject::MatchCache::Memo& memo) {
  return cache.Match(message.account, message.subject, memo);
}

}  // namespace

proto::RouteParserLimits RouteSession::parser_limits() const {
  constexpr size_t kTimesThatOfClients = 16;
  const auto line = static_cast<size_t>(context().settings->options.max_control_line_bytes);
  return {.control_line_bytes_max = kTimesThatOfClients * line,
          .account_omitted = registered_ && !accounts_.dedicated().empty(),
          .leaf_unsub_origin = interest_.has_unsub_origins()};
}

void RouteSession::Process() {
  RouteOp op;
  context().outbox.ClearDeferred();
  while (!paused() && !closing() && MayCome()) {
    switch (input_.parser().Next(parser_limits(), op)) {
      case proto::RouteParser::Result::kOp:
        Execute(op);
        CheckShare();
        break;
      case proto::RouteParser::Result::kNeedMore:
        return;
      case proto::RouteParser::Result::kError:
        OnParseError();
        return;
    }
  }
}

void RouteSession::Execute(const RouteOp& op) {
  ++context().operation_steps;
  if (Logs(LogLevel::kTrace)) [[unlikely]] {
    const bool secret = op.kind == RouteOpKind::kConnect;
    Log(LogLevel::kTrace,
        TraceIn(proto::VerbOf(op.kind), secret ? proto::RedactConnect(op.argument) : op.argument));
    // Frames hold the stored messages of all accounts.
    if (!op.payload.empty() && op.kind != RouteOpKind::kPub) {
      Log(LogLevel::kTrace, "<<- MSG_PAYLOAD: [" + GoQuote(op.payload) + "]");
    }
  }
  switch (op.kind) {
    case RouteOpKind::kRmsg:
    case RouteOpKind::kHmsg:
    case RouteOpKind::kLmsg:
      OnMessage(op);
      if (context().outbox.deferred() != 0) [[unlikely]]
        PauseForRings(true);
      return;
    case RouteOpKind::kRoutedSub:
    case RouteOpKind::kRoutedUnsub:
    case RouteOpKind::kLeafSub:
    case RouteOpKind::kLeafUnsub:
      last_active_ns_ = context().now_ns;
      return interest_.OnOperation(op);
    case RouteOpKind::kConnect:
      return OnConnect(op.argument);
    case RouteOpKind::kInfo:
      return OnInfo(op.argument);
    case RouteOpKind::kPing:
      return AnswerPing();
    case RouteOpKind::kOk:
      if (!interest_.TakeGroupsLine(op.argument)) OnFlushRequest();
      return;
    case RouteOpKind::kPong:
      return OnPong();
    case RouteOpKind::kErr:
      host_.OnRouteError(op.argument);  // the mesh logs it
      return Close(CloseReason::kParseError);
    case RouteOpKind::kPub:
      if (!registered_) return;
      if (op.subject == proto::kFrameSubject) return host_.OnRouteFrame(op.payload);
      return context().barriers->OnRouteMessage(*this, op.subject, op.payload);
    default:
      return;  // without effect on a route
  }
}

// What was published before is on its way when the answer leaves; and who asks once it is
// registered has been told all that is wanted here by then.
void RouteSession::AnswerPing() {
  if (!held_pongs_.Hold()) SendPong();
}

// Another shard may have matched a message before the peer's last subscription, and not have put it
// into its ring yet.
void RouteSession::OnFlushRequest() {
  if (!registered_ || !held_pongs_.BeginFlush()) return;
  context().delivery->pick_fence().AfterAll([&context = context(), key = key_] {
    if (const auto route = context.routes.find(key); route != context.routes.end())
      AsRoute(*route->second).OnFlushed();
  });
}

void RouteSession::OnFlushed() {
  const uint32_t pings = held_pongs_.EndFlush();
  for (uint32_t i = 0; i < pings && !closing(); ++i) SendPong();
}

void RouteSession::SendPong() {
  context().drain_inbound();
  ++pongs_owed_;
  if (!registered_ || interest_.told_all()) WriteOwedPongs();
}

// It must not drain the rings: a record may add a route to the list that the caller is walking.
void RouteSession::WriteOwedPongs() {
  for (; pongs_owed_ > 0; --pongs_owed_) {
    if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PONG"));
    SendLine("PONG\r\n");
  }
}

// A server that connects says who it is before anything else, and its first byte tells whether it
// does: no verb but CONNECT begins so. What else a stranger sends is not even parsed.
// Source: reference parser.go, OP_START.
bool RouteSession::MayCome() {
  if (solicited_ || connect_came_) return true;
  const int first = input_.parser().first_byte();
  if (first < 0 || first == 'C' || first == 'c') return true;
  Log(LogLevel::kError, "authentication error");
  SendError("Authorization Violation");
  Close(CloseReason::kAuthenticationFailure);
  return false;
}

void RouteSession::OnConnect(std::string_view text) {
  connect_came_ = true;
  last_active_ns_ = context().now_ns;
  absl::StatusOr<proto::RouteConnect> connect = proto::ReadRouteConnect(text);
  if (!connect.ok()) {
    Log(LogLevel::kError, std::string(connect.status().message()));
    return Close(CloseReason::kProtocolViolation);
  }
  if (solicited_) return;  // acceptors send none
  awaits_login_ = !registered_;
  if (awaits_login_) Pause(Wait::kControl);
  host_.OnRouteConnect(*std::move(connect));
}

void RouteSession::OnInfo(std::string_view text) {
  if (interest_.TakeCheck(text)) return;
  absl::StatusOr<proto::RouteInfo> info = proto::ReadRouteInfo(text);
  if (!info.ok()) {
    Log(LogLevel::kError, std::string(info.status().message()));
    return Close(CloseReason::kProtocolViolation);
  }
  if (!registered_ || info->martlet_compresses) {  // what stands behind it is read another way
    Pause(Wait::kControl);
  }
  host_.OnRouteInfo(*std::move(info));
}

void RouteSession::OnMessage(const RouteOp& op) {
  last_active_ns_ = context().now_ns;
  context().stats.route_in_messages.Add();
  context().stats.route_in_bytes.Add(op.payload.size());
  CountIn(1, op.payload.size());
  const auto account = accounts_.Find(op.account);
  if (!account || !registered_) return;  // nobody here has it
  const base::BufferRef memory(input_.OperationMemory());
  Message message = MessageOf(op, *account, memory.get());
  const std::string_view queues = TakeRouteMarks(op, message, context().received_trail);
  subject::MatchCache::Memo memo;
  const auto count = [&](const Message& all) {
    ShardCore::RouteTraffic& of_account = context().RouteTrafficOf(all.account);
    of_account.in_msgs += all.count;
    of_account.in_bytes += all.count * all.payload.size();
  };
  const auto trace = [&](const Message& one, const proto::TraceRequest& request) {
    OnTraced(one, request, queues);
  };
  count(message);
  if (context().gateway != nullptr &&
      (subject::HasGatewayPrefix(op.subject) || ReplyRouter::IsSpecial(op.reply))) [[unlikely]]
    return OnPrefixed(op, message, queues);
  if (delivery::PeerFanout::IsPassedOn(queues) && !op.reply.empty()) [[unlikely]] {
    if (early_requests_ == nullptr)
      early_requests_ = std::make_unique<EarlyRequests>(context(), id_);
    if (early_requests_->Hold(*account, op)) return;
  }
  const subject::MatchResult& match = MatchInline(context().cache, message, memo);
  SplitTraced(
      message,
      [&](const Message& whole) { context().delivery->PublishRouted(whole, queues, id_, match); },
      trace);
  // One message for thousands of groups is as much work as a run.
  if (Logs(LogLevel::kTrace) || queues.size() > kQueuesOfRunBytesMax) return;
  while (!paused() && !closing() && context().outbox.deferred() == 0) {
    const proto::PubRun run = input_.parser().TakeRun(kRoutedRunBytesMax);
    if (run.count == 0) return;
    message.payload = {run.payload, message.payload.size()};
    message.stride = run.stride;
    message.count = run.count;
    const uint64_t bytes = run.count * message.payload.size();
    context().stats.route_in_messages.Add(run.count);
    context().stats.route_in_bytes.Add(bytes);
    CountIn(run.count, bytes);
    count(message);
    SplitTraced(
        message,
        [&](const Message& part) {
          context().delivery->PublishRouted(
              part, queues, id_, context().cache.MatchAgain(part.account, part.subject, memo));
        },
        trace);
  }
}

// A request or a delivery that may be from another cluster, or the response to one from this
// server.
void RouteSession::OnPrefixed(const RouteOp& op, Message message, std::string_view queues) {
  ReplyRouter& replies = context().gateway->replies;
  std::optional<ReplyRouter::Request> request;
  if (ReplyRouter::IsSpecial(op.reply)) request.emplace(replies, message, op.reply);
  if (subject::HasGatewayPrefix(op.subject)) {
    const Origin origin = TakeMark(kForClientsOnly, queues)
                              ? Origin::kRoute.With(Origin::kIsForClientsOnly)
                              : Origin::kRoute;
    return replies.Return(message,
                          {.client = nullptr, .id = id_, .shard = core_.shard, .origin = origin});
  }
  if (const auto trace = TraceRequestOf(message)) return OnTraced(message, *trace, queues);
  context().delivery->PublishRouted(message, queues, id_,
                                    context().cache.Match(message.account, message.subject));
}

// Only a server that traces has checked that the publisher may send to the destination. What
// streams send, or a server passes on, was traced before, if at all.
void RouteSession::OnTraced(const Message& message, const proto::TraceRequest& request,
                            std::string_view queues) {
  Tracer* const tracer = context().tracer;
  const std::string_view hop =
      proto::FindHeader(message.payload.substr(0, message.header_bytes), proto::kTraceHopHeader);
  const bool is_second_hand = !message.shown_subject.empty() ||
                              queues.starts_with(kForClientsOnly) ||
                              delivery::PeerFanout::IsPassedOn(queues);
  const bool is_wanted = tracer != nullptr && peer_traces_ && !hop.empty() && !is_second_hand &&
                         tracer->Takes(message, request);
  // The event would be a message from that peer on a subject that this server does not import.
  if (is_wanted && delivery::IsDeniedBy(context().options->cluster.import, request.destination)) {
    Log(LogLevel::kError, "Publish Violation - Subject " + GoQuote(request.destination));
    if (request.is_probe) return;
    context().delivery->PublishRouted(Untraced(message).view(), queues, id_,
                                      context().cache.Match(message.account, message.subject));
  } else if (is_wanted) {
    tracer->Trace(message, request, {.from = {true, id_, peer_name_}, .queues = queues});
  } else if (!request.is_probe) {
    context().delivery->PublishRouted(message, queues, id_,
                                      context().cache.Match(message.account, message.subject));
  }
}

void RouteSession::OnParseError() {
  const proto::RouteErrorDetail& detail = input_.parser().error();
  switch (detail.error) {
    case proto::RouteParseError::kUnknownOperation:
      SendError("Unknown Protocol Operation");
      break;
    case proto::RouteParseError::kControlLine:
      SendError("maximum control line exceeded");
      Log(LogLevel::kError, "maximum control line exceeded");
      return Close(CloseReason::kMaximumControlLineExceeded);
    default:
      break;
  }
  Log(LogLevel::kError, proto::RouteErrorText(detail, accounts_.dedicated()));
  Close(CloseReason::kProtocolViolation);
}

// PING and PONG: whether the peer lives, how far it is, and what it knows by now ------------------

uint64_t RouteSession::PingIntervalMs() const {
  const Options& options = context().settings->options;
  const auto own = options.cluster.ping_interval;
  return std::min(ToMs(own.count() > 0 ? own : options.ping_interval), kPingIntervalMaxMs);
}

// Source: docs/internals/spec/route-protocol.md section 9; reference processPingTimer, for routes.
void RouteSession::OnPingTimer() {
  if (awaits_login_) {  // nothing is read meanwhile, so the silence is not the peer's
    if (transport().HasPeerClosed()) return Close(CloseReason::kClientClosed);
    return context().timers.Arm(ping_timer_, delivery::Transport::kPeerCheckMs);
  }
  const Options& options = context().settings->options;
  const ClusterOptions& cluster = options.cluster;
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Router Ping Timer");
  const int max = cluster.ping_max > 0 ? cluster.ping_max : options.ping_max;
  if (heartbeat_.IsStale(max)) {
    if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Stale Client Connection - Closing");
    context().stats.stale_routes.Add();
    SendError("Stale Connection");
    return Close(CloseReason::kStaleConnection);
  }
  heartbeat_.OnPingSent(context().now_ns);
  // During the handshake the peer may already expect compressed bytes. The PING only counts then.
  if (registered_) {
    awaited_pongs_.OnPingSent();
    SendPing();
  }
  context().timers.Arm(ping_timer_, PingIntervalMs());
}

void RouteSession::Probe() {
  constexpr uint64_t kRecentNs = 2'000'000'000;
  const uint64_t last_ns = heartbeat_.last_ping_ns();
  if (closing() || !registered_ || silent_since_ns_ != 0 || last_ns == 0 ||
      context().now_ns - last_ns < kRecentNs)
    return;
  heartbeat_.OnProbeSent(context().now_ns);
  awaited_pongs_.OnPingSent();
  SendPing();
}

void RouteSession::SendPing() {
  if (silent_since_ns_ == 0) silent_since_ns_ = context().now_ns;
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PING"));
  SendLine("PING\r\n");
}

void RouteSession::AskPong(uint64_t barrier) {
  if (!interest_.told_all()) return barriers_to_ask_.push_back(barrier);
  awaited_pongs_.OnPingSent(barrier);
  SendPing();
}

// Releases that do not know this meaning of +OK ignore it.
void RouteSession::AskFlushedPong(uint64_t barrier) {
  if (is_martlet_) SendLine("+OK\r\n");
  AskPong(barrier);
}

[[gnu::cold]] void RouteSession::SendBarrierStep(std::string_view subject, uint64_t barrier) {
  if (!is_martlet_ || closing()) return;
  const std::string number = std::to_string(barrier);
  SendLine("PUB " + std::string(subject) + " " + std::to_string(number.size()) + "\r\n" + number +
           "\r\n");
}

void RouteSession::OnPeerKnowsAll() {
  WriteOwedPongs();
  for (const uint64_t barrier : std::exchange(barriers_to_ask_, {})) AskPong(barrier);
}

void RouteSession::OnPong() {
  silent_since_ns_ = 0;
  awaited_pongs_.OnPong([this](uint64_t barrier) {
    if (barrier == 0) {
      host_.OnRoutePong();
    } else {
      context().barriers->OnPong(barrier, true);
    }
  });
  if (heartbeat_.OnPong(context().now_ns) && reports_round_trip_) {
    host_.OnRouteRoundTrip(heartbeat_.round_trip_ns());
  }
}

}  // namespace martlet::session
