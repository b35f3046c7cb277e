#include "session/client_session.h"

#include <string>
#include <utility>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "session/departures.h"
#include "session/system_events.h"

namespace martlet::session {

using base::LogLevel;

ClientSession::ClientSession(ShardContext& context, Transport& transport, uint64_t id, Peer peer)
    : Recipient(context, transport, id),
      identity_(id, std::move(peer)),
      last_input_ns_(context.now_ns),
      start_ns_(context.now_ns) {}

void ClientSession::SetTls(proto::TlsFacts tls) {
  if (linked() && Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "TLS handshake complete");
    Log(LogLevel::kDebug,
        "TLS version " + std::string(tls.version) + ", cipher suite " + tls.cipher_suite);
  }
  identity_.Learn(std::move(tls));
}

void ClientSession::SetAddress(std::optional<Peer> address) {
  shows_address_ = true;
  if (address) identity_.Learn(*std::move(address));
}

void ClientSession::OnReady() {
  if (login() != nullptr) login()->StartClock();
}

void ClientSession::Start(bool over_limit, const Beginning& beginning) {
  context().clients.emplace(id(), this);
  context().roster.PushBack(*this);
  context().stats.connections.Add();
  context().stats.total_connections.Add();
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Client connection created");

  const auth::Directory& directory = listener().directory;
  if (directory.required() || directory.wants_nonce()) {
    access_ = std::make_unique<ClientLogin>(*this, true);
  }
  shows_address_ = beginning.shows_address;
  if (beginning.can_log_in) OnReady();
  if (beginning.gets_info || over_limit) Greet();
  if (over_limit) return CloseForMaximumConnections();
  // Until its CONNECT a client is asked for a sign of life after the full interval.
  context().timers.Arm(ping_timer_, ping_interval_ms());
}

void ClientSession::Greet() {
  const std::string_view nonce = login() == nullptr ? std::string_view() : login()->nonce();
  const ListenerSettings& port = listener();
  if (identity_.tls() == nullptr || identity_.websocket() != nullptr || port.info.tls_required) {
    return SendInfo(port.first_info, nonce);
  }
  // It has begun with TLS where that is allowed, and so it has to stay.
  proto::ServerInfo info = port.info;
  info.auth_required = port.directory.refuses_strangers();
  info.tls_required = true;
  SendInfo(proto::InfoTemplate(info), nonce);
}

uint64_t ClientSession::ping_interval_ms() const {
  const Options& options = context().settings->options;
  const bool has_own =
      identity_.websocket() != nullptr && options.websocket.ping_interval.count() > 0;
  return ToMs(has_own ? options.websocket.ping_interval : options.ping_interval);
}

uint64_t ClientSession::auth_timeout_ms() const {
  const Options& options = context().settings->options;
  const bool has_own =
      identity_.websocket() != nullptr && options.websocket.auth_timeout.count() > 0;
  return ToMs(has_own ? options.websocket.auth_timeout : options.auth_timeout);
}

void ClientSession::CloseForMaximumConnections() {
  Log(LogLevel::kError, "maximum connections exceeded");
  SendError("maximum connections exceeded");
  Close(CloseReason::kMaximumConnectionsExceeded);
}

void ClientSession::CloseForThrottling() {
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
  if (Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "Client connection closed: " + std::string(Name(close_reason())));
  }
  // Messages that were published before the end of this client go to it first, or find it gone
  // with the same answer on every shard.
  context().drain_inbound();
  context().departures->Add(*this, subscriptions_.TakeAll());
  if (connected_) TellDisconnect(*this, Name(close_reason()));
  LeaveTraffic(context().accounts[account()]);
  input_.unread().Clear();
  ping_timer_.Disarm();
  stall_timer_.Disarm();
  access_.reset();
  ForgetRings();
  context().clients.erase(id());
  Unlink();
  context().stats.connections.Subtract();
}

void ClientSession::OnBytes(std::string_view bytes, base::KeptMemory* memory) {
  if (closing()) return;
  if (login() != nullptr && login()->awaited() && !login()->MayBeginWith(bytes.front()))
      [[unlikely]] {
    return CloseAsUnauthorized();
  }
  stall_.CountInput(bytes.size());
  if (!paused()) stall_.Refill();
  BeginShare();
  input_.Take(*this, bytes, memory, [this] { Process(); });
  EndShare();
}

void ClientSession::OnResume() {
  BeginShare();
  input_.Resume(*this, [this] { Process(); });
  EndShare();
  if (paused()) return;
  // Once a second for the whole shard is enough: a stalled producer is stalled again and again.
  const uint32_t stalled_ms = stall_.TakeUntold();
  const uint64_t now = context().timers.now();
  if (stalled_ms == 0 || now < context().next_stall_warning_ms) return;
  context().next_stall_warning_ms = now + 1000;
  Log(LogLevel::kWarning, "Producer was stalled for a total of " +
                              base::GoDuration(std::chrono::milliseconds(stalled_ms)));
}

void ClientSession::Stall(uint32_t milliseconds, bool for_each_mib) {
  if (closing() || stall_timer_.armed()) return;
  const uint32_t granted =
      for_each_mib ? stall_.GrantPace(milliseconds) : stall_.Grant(milliseconds);
  if (granted == 0) return;
  context().stats.stalls.Add();
  context().timers.Arm(stall_timer_, granted);
  Pause(Wait::kStall);
}

void ClientSession::Hold() {
  if (closing() || holds_++ > 0) return;
  held_since_ms_ = context().timers.now();
  context().stats.stalls.Add();
  Pause(Wait::kRoute);
}

void ClientSession::Release() {
  if (holds_ == 0 || --holds_ > 0) return;  // 0: it was closing
  stall_.Count(context().timers.now() - held_since_ms_);
  GoOn(Wait::kRoute);
}

void ClientSession::OnStallTimer() {
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Timed out of fast producer stall (2ms)");
  GoOn(Wait::kStall);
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
  outbound().Append(line);
  AfterAppend();
}

void ClientSession::CloseForBudget() {
  CloseAsSlow("MaxPendingTotal", context().output_budget.bytes_max());
}

WriteLimit ClientSession::write_limit() const {
  const Options& options = context().settings->options;
  return {.deadline = options.write_deadline, .whole = !options.retry_writes};
}

void ClientSession::SendInfo() {
  if (TakesInfos()) SendInfo(listener().first_info);
}

void ClientSession::SendLameDuckInfo() {
  if (!TakesInfos()) return;
  if (Logs(LogLevel::kDebug)) Log(LogLevel::kDebug, "Sending Lame Duck Mode info to client");
  SendInfo(listener().lame_duck_info);
}

void ClientSession::SendInfo(const proto::InfoTemplate& info, std::string_view nonce) {
  std::string line;
  info.Append(id(), shows_address_ ? identity_.address().ip : "", nonce, line);
  SendLine(line);
}

void ClientSession::Log(LogLevel level, std::string_view text) const {
  context().operation_steps += ShardContext::kLogSteps;
  context().log.Write(level, identity_.LogLine(text));
}

}  // namespace martlet::session
