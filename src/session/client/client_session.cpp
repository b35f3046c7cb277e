#include "session/client/client_session.h"

#include <string>
#include <utility>

#include "delivery/protocol_trace.h"
#include "session/client/client_faults.h"
#include "session/client/client_publisher.h"
#include "session/client/client_refusals.h"
#include "session/client/client_subscriber.h"
#include "session/leaf/leaf_link.h"
#include "session/lower_limit.h"
#include "session/mqtt/mqtt_client.h"
#include "session/system/system_events.h"

namespace martlet::session {
namespace {

using base::LogLevel;

// Of those that the trace shows.
std::string_view VerbOf(proto::OpKind kind) {
  switch (kind) {
    case proto::OpKind::kPub:
      return "PUB";
    case proto::OpKind::kHpub:
      return "HPUB";
    case proto::OpKind::kSub:
      return "SUB";
    case proto::OpKind::kUnsub:
      return "UNSUB";
    case proto::OpKind::kConnect:
      return "CONNECT";
    case proto::OpKind::kPing:
      return "PING";
    case proto::OpKind::kPong:
      return "PONG";
    case proto::OpKind::kInfo:
      return "INFO";
    case proto::OpKind::kOk:
    case proto::OpKind::kErr:
      return {};
  }
  return {};
}

}  // namespace

ClientSession::ClientSession(ShardContext& context, Transport& transport, uint64_t id, Peer peer,
                             ListenerId listener)
    : Recipient(context, transport, id),
      identity_(id, std::move(peer), listener),
      last_input_ns_(context.now_ns),
      start_ns_(context.now_ns) {}

void ClientSession::AcceptLeaf(ListenerId listener) {
  identity_.LearnLink(listener);
  access_ = std::make_unique<LinkLogin>(*this);
}

void ClientSession::AcceptMqtt(ListenerId listener) { identity_.LearnMqtt(listener); }

void ClientSession::DialLeaf(leaf::Solicitation solicitation, LeafOpener& opener) {
  identity_.LearnLink(identity_.listener());
  access_ = std::make_unique<LinkLogin>(*this, std::move(solicitation), opener);
}

MqttClient* ClientSession::mqtt() const { return static_cast<MqttClient*>(mqtt_output_.get()); }

void ClientSession::StartMqtt(bool over_limit) {
  format_ = Format::kMqtt;
  mqtt_output_ = std::make_unique<MqttClient>(*this, over_limit);
}

LeafLink* ClientSession::Link() const {
  return access_ == nullptr ? nullptr : &static_cast<LinkLogin&>(*access_).link;
}

void ClientSession::SetTls(proto::TlsFacts tls) {
  if (linked() && Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "TLS handshake complete");
    Log(LogLevel::kDebug,
        "TLS version " + std::string(tls.version) + ", cipher suite " + tls.cipher_suite);
  }
  identity_.Learn(std::move(tls));
}

void ClientSession::SetAddress(std::optional<Peer> address) {
  informer_.set_shows_address(true);
  if (address) identity_.Learn(*std::move(address));
}

void ClientSession::Identify(const proto::ConnectInfo& info) {
  std::string label = context().accounts[account()].name;
  const accounts::Version* const version = context().versions.Find(account());
  if (version != nullptr && version->claims() != nullptr && !version->claims()->name.empty()) {
    label += "/" + version->claims()->name;
  }
  identity_.Learn(info, label, login() == nullptr ? std::string_view() : login()->jwt_key());
}

void ClientSession::Greet() {
  if (!is_leaf_link_) return informer_.Greet(*this);
  if (LeafLink* const link = Link()) link->Greet();
}

void ClientSession::OnReady() {
  if (LeafLink* const link = leaf()) return link->OnReady();
  if (MqttClient* const own = mqtt()) return own->StartClock();
  if (login() != nullptr) login()->StartClock();
}

void ClientSession::Start(bool over_limit, const Beginning& beginning) {
  context().clients.emplace(id(), this);
  context().roster.PushBack(*this);
  if (LeafLink* const link = leaf()) {
    link->Start();
    if (beginning.can_log_in) OnReady();
    if (beginning.gets_info || over_limit) Greet();
    if (over_limit) CloseForMaximumConnections();
    return;
  }
  context().stats.connections.Add();
  context().stats.total_connections.Add();
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Client connection created");

  const auth::Directory& directory = listener().directory;
  if (directory.required() || directory.wants_nonce()) {
    access_ = std::make_unique<ClientLogin>(*this, true);
  }
  informer_.set_shows_address(beginning.shows_address);
  if (identity_.is_mqtt()) StartMqtt(over_limit);
  if (beginning.can_log_in) OnReady();
  if (identity_.is_mqtt()) return;
  if (beginning.gets_info || over_limit) Greet();
  if (over_limit) return CloseForMaximumConnections();
  pinger_.Start();
}

uint64_t ClientSession::auth_timeout_ms() const { return ToMs(listener().auth_timeout); }

void ClientSession::CloseForMaximumConnections() {
  ReportLimitOrMemory(*this, base::Refusal::kMaxConnections);
  Log(LogLevel::kError, "maximum connections exceeded");
  SendError("maximum connections exceeded");
  Close(CloseReason::kMaximumConnectionsExceeded);
}

void ClientSession::CloseForThrottling() {
  ReportRefusal(context(), base::Refusal::kConnectionRate);
  SendError("Connection throttling is active. Please try again later.");
  Close(CloseReason::kMaximumConnectionsExceeded);
}

void ClientSession::CloseForAuthenticationTimeout() {
  SendError("Authentication Timeout");
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Authentication Timeout");
  Close(CloseReason::kAuthenticationTimeout);
}

// Once for each connection, so that others may write there, too.
void ClientSession::LeaveTraffic(Account& account) const {
  constexpr auto kOrder = std::memory_order_relaxed;
  account.in_msgs.fetch_add(traffic().in_msgs, kOrder);
  account.in_bytes.fetch_add(traffic().in_bytes, kOrder);
  account.out_msgs.fetch_add(traffic().out_msgs, kOrder);
  account.out_bytes.fetch_add(traffic().out_bytes, kOrder);
  const bool slow = close_reason() == CloseReason::kSlowConsumerPendingBytes ||
                    close_reason() == CloseReason::kSlowConsumerWriteDeadline;
  if (slow) account.slow_consumers.fetch_add(1, kOrder);
}

void ClientSession::Detach() {
  if (!linked()) return;  // has not started, or is gone
  if (is_leaf_link_) {
    Link()->End();
  } else if (Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "Client connection closed: " + std::string(Name(close_reason())));
  }
  if (MqttClient* const own = mqtt()) own->End();
  ClientSubscriber(*this).DropAll();
  if (admission_.connected()) TellDisconnect(*this, Name(close_reason()));
  LeaveTraffic(context().accounts[account()]);
  input_.unread().Clear();
  pinger_.Stop();
  throttle_.Stop();
  access_.reset();
  mqtt_output_.reset();
  ForgetRings();
  context().backlog_subjects.Forget(id());
  context().stats.closed[static_cast<size_t>(close_reason())].Add();
  context().clients.erase(id());
  Unlink();
  if (!is_leaf_link_) context().stats.connections.Subtract();
}

void ClientSession::PrepareOutput() {
  if (LeafLink* const link = leaf()) link->output().Flush(context().s2);
  if (awaits_room_) mqtt()->OnOutputSent();
}

void ClientSession::OnBytes(std::string_view bytes, base::KeptMemory* memory) {
  if (closing()) return;
  if (login() != nullptr && login()->awaited() && !is_leaf_link_ && format_ == Format::kNats &&
      !login()->MayBeginWith(bytes.front())) [[unlikely]] {
    return ClientAdmission::CloseAsUnauthorized(*this);
  }
  throttle_.OnInput(bytes.size(), paused());
  BeginShare();
  if (is_leaf_link_) {
    Link()->input().OnBytes(bytes, memory);
  } else if (format_ == Format::kMqtt) {
    last_input_ns_ = context().now_ns;
    mqtt()->OnBytes(bytes, memory);
  } else {
    input_.Take(*this, bytes, memory, [this] { Process(); });
  }
  EndShare();
}

void ClientSession::OnResume() {
  BeginShare();
  if (LeafLink* const link = leaf()) {
    link->input().OnResume();
  } else if (MqttClient* const own = mqtt()) {
    own->OnResume();
  } else {
    input_.Resume(*this, [this] { Process(); });
  }
  EndShare();
  if (!paused()) throttle_.Report();
}

proto::ParserLimits ClientSession::parser_limits() const {
  const Options& options = context().settings->options;
  const auth::Membership* const limits = account_limits();
  return {
      .control_line_bytes_max = static_cast<size_t>(options.max_control_line_bytes),
      .payload_bytes_max = limits == nullptr
                               ? options.max_payload_bytes
                               : LowerLimit(options.max_payload_bytes, limits->max_payload_bytes),
      .headers = wishes_.headers,
      .connect_line_bytes_max = context().settings->connect_line_bytes_max,
  };
}

void ClientSession::Process() {
  proto::Op op;
  context().outbox.ClearDeferred();
  while (!paused() && !closing()) {
    switch (input_.parser().Next(parser_limits(), op)) {
      case proto::ClientParser::Result::kOp:
        Execute(op);
        CheckShare();
        break;
      case proto::ClientParser::Result::kNeedMore:
        return;
      case proto::ClientParser::Result::kError:
        if (input_.parser().error().error == proto::ParseError::kPayloadSize)
          ClientPublisher(*this, input_).TraceOversized(op);
        CloseForParseError(*this, input_.parser().error());
        return;
    }
  }
}

void ClientSession::Execute(const proto::Op& op) {
  ++context().operation_steps;
  if (Logs(LogLevel::kTrace)) [[unlikely]]
    Trace(op);
  switch (op.kind) {
    case proto::OpKind::kPub:
    case proto::OpKind::kHpub:
      last_input_ns_ = context().now_ns;
      ClientPublisher(*this, input_).Publish(op);
      if (context().outbox.deferred() != 0) [[unlikely]]
        PauseForRings();
      return;
    case proto::OpKind::kSub:
      last_input_ns_ = context().now_ns;
      if (ClientSubscriber(*this).Subscribe(op, input_.parser().rest()) &&
          context().outbox.deferred() != 0)
        PauseForRings();
      return;
    case proto::OpKind::kUnsub:
      last_input_ns_ = context().now_ns;
      return ClientSubscriber(*this).Unsubscribe(op);
    case proto::OpKind::kPing:
      last_input_ns_ = context().now_ns;
      return OnPing();
    case proto::OpKind::kConnect:
      return admission_.OnConnect(*this, op.argument);
    case proto::OpKind::kPong:
      pinger_.OnPong(context().now_ns);
      return;
    case proto::OpKind::kInfo:
      return CheckClientInfo(*this, op.argument);
    case proto::OpKind::kOk:
      return;
    case proto::OpKind::kErr:
      Log(LogLevel::kError, "Client Error " + std::string(op.argument));
      return Close(CloseReason::kParseError);
  }
}

void ClientSession::Trace(const proto::Op& op) const {
  const std::string_view verb = VerbOf(op.kind);
  if (verb.empty()) return;
  const bool secret = op.kind == proto::OpKind::kConnect;
  Log(LogLevel::kTrace, TraceIn(verb, secret ? proto::RedactConnect(op.argument) : op.argument));
  const std::string payload =
      TracePayload(Way::kIn, op.payload, op.header_bytes, context().settings->options);
  if (!payload.empty()) Log(LogLevel::kTrace, payload);
}

void ClientSession::OnPing() {
  // PONG promises that what others published before it came has been put on its way to this client.
  context().drain_inbound();
  context().outbox.ClearDeferred();  // of others
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PONG"));
  SendLine("PONG\r\n");
  if (admission_.connected()) informer_.OnPongSent(*this);
}

// Here because it runs for each message, and the other login code is compiled for size.
bool ClientLogin::MayPublish(std::string_view subject) {
  if (user_ == nullptr || !user_->permissions.limits_publish()) return true;
  ShardContext& context = client_.context();
  return context.publish_cache.MayPublish(user_->permissions, subject) ||
         (replies_ && replies_->Use(subject, context.now_ns));
}

void ClientSession::Expire(Subscription& subscription) {
  ClientSubscriber(*this).Expire(subscription);
}

void ClientSession::SendError(std::string_view text) {
  context().operation_steps += ShardContext::kErrorSteps;
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("-ERR " + std::string(text)));
  SendLine("-ERR '" + std::string(text) + "'\r\n");
}

void ClientSession::SendOk() {
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("OK"));
  SendLine("+OK\r\n");
}

void ClientSession::SendLine(std::string_view line) {
  if (LeafLink* const link = leaf()) return link->output().SendLine(line);
  if (format_ == Format::kMqtt) return;
  outbound().Append(line);
  AfterAppend();
}

void ClientSession::CloseForBudget() {
  CloseAsSlow("MaxPendingTotal", context().output_budget.bytes_max());
}

WriteLimit ClientSession::write_limit() const {
  const Options& options = context().settings->options;
  if (!is_leaf_link_) return {.deadline = options.write_deadline, .whole = !options.retry_writes};
  const LeafOptions& leaves = options.leafnodes;
  return {.deadline =
              leaves.write_deadline.count() > 0 ? leaves.write_deadline : options.write_deadline,
          .whole = leaves.close_at_write_deadline};
}

void ClientSession::Log(LogLevel level, std::string_view text) const {
  context().operation_steps += ShardContext::kLogSteps;
  context().log.Write(level, identity_.LogLine(text));
}

}  // namespace martlet::session
