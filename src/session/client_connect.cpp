// CONNECT, PING, PONG, INFO, -ERR, and what is wrong with the input: the operations about the
// connection itself.
#include <algorithm>
#include <string>
#include <utility>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "json/reader.h"
#include "session/client_session.h"
#include "session/departures.h"
#include "session/system_events.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::ParseError;

// The first ping after CONNECT comes early, to measure the round trip.
constexpr uint64_t kFirstPingMaxMs = 2000;
// A ping is sent at least so often, even to a busy client.
constexpr uint64_t kMeasureRoundTripNs = 3'600'000'000'000;

std::string_view LogText(ParseError error) {
  switch (error) {
    case ParseError::kPubArguments:
      return "processPub Parse Error: ";
    case ParseError::kPubSize:
      return "processPub Bad or Missing Size: ";
    case ParseError::kHpubArguments:
      return "processHeaderPub Parse Error: ";
    case ParseError::kHpubHeaderSize:
      return "processHeaderPub Bad or Missing Header Size: ";
    case ParseError::kHpubTotalSize:
      return "processHeaderPub Bad or Missing Total Size: ";
    case ParseError::kHpubSizeOrder:
      return "processHeaderPub Header Size larger then TotalSize: ";
    case ParseError::kSubArguments:
      return "processSub Parse Error: ";
    case ParseError::kUnsubArguments:
      return "processUnsub Parse Error: ";
    default:
      return {};
  }
}

bool HasCredentials(const proto::ConnectInfo& info) {
  return !info.user.empty() || !info.pass.empty() || !info.auth_token.empty() || !info.nkey.empty();
}

}  // namespace

// Source: docs/spec/client-protocol.md section 4; reference processConnect.
void ClientSession::OnConnect(std::string_view text) {
  proto::ConnectInfo info;
  if (connected_) {  // a second CONNECT changes what it names, and keeps the rest
    info.verbose = wishes_.verbose;
    info.pedantic = wishes_.pedantic;
    info.echo = wishes_.echo;
    info.headers = wishes_.headers;
    info.no_responders = wishes_.no_responders;
    info.protocol = wishes_.protocol;
  }
  const absl::Status parsed = proto::ParseConnect(text, info);
  if (!parsed.ok()) {
    Log(LogLevel::kError, std::string(parsed.message()));
    return Close(CloseReason::kProtocolViolation);
  }
  if (const proto::WebsocketClient* web = identity_.websocket()) {
    if (info.user.empty()) info.user = web->user;
    if (info.pass.empty()) info.pass = web->password;
    if (info.auth_token.empty()) info.auth_token = web->token;
  }
  if (connected_) {
    context().drain_inbound();
    context().departures->Add(*this, subscriptions_.TakeAll());
  }
  wishes_ = {.verbose = info.verbose,
             .pedantic = info.pedantic,
             .echo = info.echo,
             .headers = info.headers && context().settings->options.headers,
             .no_responders = info.no_responders,
             .protocol = wishes_.protocol};
  if (!connected_) heartbeat_.Measure(start_ns_, context().now_ns);
  if (login() == nullptr) {
    if (!HasCredentials(info)) return FinishConnect(info, ClientLogin::Answer::kYes);
    access_ = std::make_unique<ClientLogin>(*this, false);
  }
  // Client libraries expect the answer to their CONNECT before anything else.
  ping_timer_.Disarm();
  OnLogin(login()->OnConnect(std::move(info)));
}

void ClientSession::OnPasswordChecked(const PasswordCheckedRecord& record) {
  if (closing() || login() == nullptr) return;
  if (const auto answer = login()->OnPasswordChecked(record)) OnLogin(*answer);
}

void ClientSession::OnAccessChanged() {
  if (closing()) return;
  if (login() == nullptr) {
    if (!listener().directory.required()) return;
    access_ = std::make_unique<ClientLogin>(*this, false);
  }
  if (!login()->awaited()) OnLogin(login()->Judge());
}

// To a CONNECT, or after a reload.
void ClientSession::OnLogin(ClientLogin::Answer answer) {
  if (answer == ClientLogin::Answer::kLater) return Pause(Wait::kControl);
  GoOn(Wait::kControl);
  if (const auto info = login()->TakeConnect()) return FinishConnect(*info, answer);
  if (answer == ClientLogin::Answer::kYes) return DropForbiddenSubscriptions();
  if (answer == ClientLogin::Answer::kFull) return CloseForFullAccount();
  const bool comes_back = answer == ClientLogin::Answer::kMoved || login()->user_is_gone();
  if (comes_back) return Close(CloseReason::kClientClosed);
  CloseAsUnauthorized(login()->refusal());
}

void ClientSession::FinishConnect(const proto::ConnectInfo& info, ClientLogin::Answer answer) {
  ArmFirstPing();
  const bool accepted = AcceptConnect(info, answer);
  if (accepted) wishes_.protocol = static_cast<uint8_t>(info.protocol);
  if (!std::exchange(connected_, true)) identity_.Learn(info, context().accounts[account()].name);
  if (accepted && wishes_.verbose) SendOk();
  if (accepted) TellConnect(*this);
}

void ClientSession::CloseAsUnauthorized(CloseReason reason) {
  const std::string user = login() == nullptr ? std::string() : login()->UserText();
  Log(LogLevel::kError, "authentication error" + (user.empty() ? user : " - " + user));
  SendError("Authorization Violation");
  TellRefusal(*this, Name(reason));
  Close(reason);
}

void ClientSession::CloseForFullAccount() {
  Log(LogLevel::kError, "maximum account active connections exceeded");
  SendError("maximum account active connections exceeded");
  Close(CloseReason::kMaximumAccountConnectionsExceeded);
}

bool ClientSession::AcceptConnect(const proto::ConnectInfo& info, ClientLogin::Answer answer) {
  if (!info.cluster.empty() && info.lang.empty()) {
    // A server. The reference takes it for a client; its operator then sees a route that carries
    // nothing.
    const int port = context().settings->options.cluster.port;
    SendError("attempted to connect to client port" +
              (port > 0 ? ", cluster port is " + std::to_string(port) : ""));
    Log(LogLevel::kDebug, "attempted to connect to client port");
    Close(CloseReason::kIncorrectPort);
    return false;
  }
  if (answer == ClientLogin::Answer::kFull) {
    CloseForFullAccount();
    return false;
  }
  if (answer != ClientLogin::Answer::kYes || info.new_account || !info.account.empty()) {
    CloseAsUnauthorized(login() == nullptr ? CloseReason::kAuthenticationFailure
                                           : login()->refusal());
    return false;
  }
  if (info.protocol < 0 || info.protocol > 1) {
    SendError("invalid client protocol");
    Log(LogLevel::kError, "invalid client protocol");
    Close(CloseReason::kBadClientProtocolVersion);
    return false;
  }
  if (wishes_.no_responders && !wishes_.headers) {
    SendError("no responders requires headers support");
    Log(LogLevel::kError, "no responders requires headers support");
    Close(CloseReason::kNoRespondersRequiresHeaders);
    return false;
  }
  return true;
}

void ClientSession::OnPing() {
  // PONG promises that what others published before it came has been put on its way to this client.
  context().drain_inbound();
  if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PONG"));
  SendLine("PONG\r\n");

  if (!connected_ || std::exchange(first_pong_sent_, true)) return;
  if (wishes_.protocol >= 1) SendConnectInfo();
}

// Clients of the global account have theirs in common.
void ClientSession::SendConnectInfo() {
  if (account() == subject::kGlobalAccount) return SendInfo(listener().connect_info);
  proto::ServerInfo info = listener().info;
  info.connect_info = true;
  info.remote_account = context().accounts[account()].name;
  info.acc_is_sys = info.remote_account == context().settings->options.system_account;
  info.max_payload = parser_limits().payload_bytes_max;
  SendInfo(proto::InfoTemplate(info));
}

void ClientSession::OnInfo(std::string_view text) {
  // A client has no business to send one; a sound one is ignored.
  const auto kind = json::ReadObject(text, [](std::string_view, const json::Value&) {});
  if (kind.ok() && (*kind == json::Kind::kObject || *kind == json::Kind::kNull)) return;
  Log(LogLevel::kError, kind.ok() ? "json: cannot unmarshal " + std::string(KindName(*kind)) +
                                        " into Go value of type server.Info"
                                  : std::string(kind.status().message()));
  Close(CloseReason::kProtocolViolation);
}

// Source: docs/spec/client-protocol.md sections 1, 2: which faults are told to the client, and
// which only to the log.
void ClientSession::OnParseError() {
  const proto::ErrorDetail& detail = input_.parser().error();
  const std::string input = GoQuote(detail.input.substr(0, 512));
  // The reference reads frames and lines in one go.
  const CloseReason violation =
      identity_.websocket() == nullptr ? CloseReason::kProtocolViolation : CloseReason::kReadError;
  switch (detail.error) {
    case ParseError::kUnknownOperation: {
      constexpr size_t kSnippetBytes = 32;
      std::string_view snippet = detail.input.substr(0, kSnippetBytes);
      // The reference leaves out the last byte of a snippet that reaches the end of the input.
      if (snippet.size() < kSnippetBytes && !snippet.empty()) snippet.remove_suffix(1);
      SendError("Unknown Protocol Operation");
      Log(LogLevel::kError, "Client parser ERROR, state=" + std::to_string(detail.state) +
                                ", i=" + std::to_string(detail.offset) + ": proto='" +
                                GoQuote(snippet) + "...'");
      return Close(violation);
    }
    case ParseError::kControlLine:
      SendError("maximum control line exceeded");
      Log(LogLevel::kError, "maximum control line exceeded");
      return Close(CloseReason::kMaximumControlLineExceeded);
    case ParseError::kPayloadSize:
      Log(LogLevel::kError, "maximum payload exceeded: " + std::to_string(detail.announced_bytes) +
                                " vs " + std::to_string(parser_limits().payload_bytes_max));
      SendError("Maximum Payload Violation");
      return Close(CloseReason::kMaximumMessagePayloadExceeded);
    case ParseError::kHeadersNotSupported:
      Log(LogLevel::kError, "message headers not supported");
      return Close(violation);
    default:
      Log(LogLevel::kError, std::string(LogText(detail.error)) + input);
      return Close(violation);
  }
}

void ClientSession::ArmFirstPing() {
  uint64_t delay = std::min(ping_interval_ms(), kFirstPingMaxMs);
  delay += context().random.Below(static_cast<uint32_t>(std::max<uint64_t>(1, delay / 5)));
  context().timers.Arm(ping_timer_, delay);
}

// Source: reference processPingTimer.
void ClientSession::OnPingTimer() {
  const Options& options = context().settings->options;
  const uint64_t interval = ping_interval_ms();
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Client Ping Timer");

  const uint64_t silent_ms = (context().now_ns - last_input_ns_) / 1'000'000;
  const bool measure = heartbeat_.last_ping_ns() == 0 ||
                       context().now_ns - heartbeat_.last_ping_ns() > kMeasureRoundTripNs;
  if (!measure && silent_ms < interval) {
    if (Logs(LogLevel::kDebug)) {
      const auto seconds = std::chrono::seconds((silent_ms + 500) / 1000);
      Log(LogLevel::kDebug,
          "Delaying PING due to remote client data or ping " + base::GoDuration(seconds) + " ago");
    }
  } else if (heartbeat_.IsStale(options.ping_max)) {
    if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Stale Client Connection - Closing");
    SendLine("-ERR 'Stale Connection'\r\n");
    context().stats.stale_connections.Add();
    return Close(CloseReason::kStaleConnection);
  } else {
    heartbeat_.OnPingSent(context().now_ns);
    if (Logs(LogLevel::kTrace)) Log(LogLevel::kTrace, TraceOut("PING"));
    SendLine("PING\r\n");
  }
  context().timers.Arm(ping_timer_, interval);
}

}  // namespace martlet::session
