// Operations, and those that change subscriptions.
#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "session/client_publisher.h"
#include "session/client_session.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;

// One to nine digits; anything else, also nothing, is no number.
int64_t ParseMax(std::string_view text) {
  int64_t value = -1;
  if (text.empty() || text.size() > 9) return -1;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole && text.front() != '-' ? value : -1;
}

// The lower one of two limits, of which those less than 0 are none.
int64_t Lower(int64_t one, int64_t other) {
  return one < 0 ? other : other < 0 ? one : std::min(one, other);
}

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

proto::ParserLimits ClientSession::parser_limits() const {
  const Options& options = context().settings->options;
  const AccountOptions* const limits = account_limits();
  return {
      .control_line_bytes_max = static_cast<size_t>(options.max_control_line_bytes),
      .payload_bytes_max = limits == nullptr
                               ? options.max_payload_bytes
                               : Lower(options.max_payload_bytes, limits->max_payload_bytes),
      .headers = wishes_.headers,
  };
}

void ClientSession::Process() {
  proto::Op op;
  while (!paused() && !closing()) {
    switch (input_.parser().Next(parser_limits(), op)) {
      case proto::ClientParser::Result::kOp:
        Execute(op);
        CheckShare();
        break;
      case proto::ClientParser::Result::kNeedMore:
        return;
      case proto::ClientParser::Result::kError:
        OnParseError();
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
      if (context().outbox.blocked()) [[unlikely]]
        PauseForRings();
      return;
    case proto::OpKind::kSub:
      last_input_ns_ = context().now_ns;
      return OnSubscribe(op);
    case proto::OpKind::kUnsub:
      last_input_ns_ = context().now_ns;
      return OnUnsubscribe(op);
    case proto::OpKind::kPing:
      last_input_ns_ = context().now_ns;
      return OnPing();
    case proto::OpKind::kConnect:
      return OnConnect(op.argument);
    case proto::OpKind::kPong:
      heartbeat_.OnPong(context().now_ns);
      return;
    case proto::OpKind::kInfo:
      return OnInfo(op.argument);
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

// Source: docs/spec/client-protocol.md section 6; reference processSubEx, for the order of the
// checks.
void ClientSession::OnSubscribe(const proto::Op& op) {
  if (!MaySubscribe(op)) return;
  const bool known = subscriptions_.Find(op.sid) != nullptr;
  if (!known && !subject::IsValidFilter(op.subject)) return SendError("Invalid Subject");
  if (wishes_.verbose) SendOk();
  if (known) return;

  // What was published on other shards before this SUB must not reach it.
  context().drain_inbound();
  subscriptions_.Add(*this, op.subject, op.queue, op.sid);
  if (context().outbox.blocked()) [[unlikely]]
    PauseForRings();
}

bool ClientSession::MaySubscribe(const proto::Op& op) {
  const Options& options = context().settings->options;
  const auth::Permissions* allowed = permissions();
  if (op.queue == "_sys_" || (allowed != nullptr && !allowed->MaySubscribe(op.subject, op.queue))) {
    const std::string subject = GoQuote(op.subject);
    const std::string queue = op.queue.empty() ? "" : GoQuote(op.queue);
    SendError("Permissions Violation for Subscription to " + subject +
              (queue.empty() ? "" : " using queue " + queue));
    Log(LogLevel::kError, "Subscription Violation - Subject " + subject +
                              (queue.empty() ? "" : ", Queue: " + queue) + ", SID " +
                              std::string(op.sid));
    return false;
  }
  if (options.max_subscription_tokens > 0 &&
      subject::CountTokens(op.subject) > options.max_subscription_tokens) {
    const std::string subject = GoQuote(op.subject);
    SendError("Permissions Violation for Subscription to " + subject + ", too many tokens");
    Log(LogLevel::kError, "Subscription Violation Too Many Tokens - Subject " + subject + ", SID " +
                              std::string(op.sid));
    return false;
  }
  int64_t limit = options.max_subscriptions == 0 ? -1 : options.max_subscriptions;
  if (const AccountOptions* const limits = account_limits()) {
    limit = Lower(limit, limits->max_subscriptions);
  }
  const bool full = limit >= 0 && static_cast<int64_t>(subscriptions_.size()) >= limit;
  if (full || context().outbox.interconnect().memory().is_short()) {
    Log(LogLevel::kError, "maximum subscriptions exceeded");
    SendError("maximum subscriptions exceeded");
    return false;
  }
  return true;
}

void ClientSession::OnUnsubscribe(const proto::Op& op) {
  context().drain_inbound();  // what was published before still counts and arrives

  Subscription* const subscription = subscriptions_.Find(op.sid);
  if (wishes_.verbose) SendOk();
  if (subscription == nullptr) return;
  const int64_t max = op.max.empty() ? -1 : ParseMax(op.max);
  if (max <= 0 || max <= subscription->delivered) return subscriptions_.Remove(*subscription);
  subscription->max = max;
  if (Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "Deferring actual UNSUB(" + std::string(subscription->filter->text()) +
                              "): " + std::to_string(max) + " max, " +
                              std::to_string(subscription->delivered) + " received");
  }
}

// After a reload. Source: reference processSubsOnConfigReload.
void ClientSession::DropForbiddenSubscriptions() {
  const auth::Permissions* allowed = permissions();
  std::vector<Subscription*> forbidden;
  for (Subscription* subscription : subscriptions_.set()) {
    const subject::Filter& filter = *subscription->filter;
    if (allowed != nullptr && !allowed->MaySubscribe(filter.text(), filter.queue())) {
      forbidden.push_back(subscription);
    } else {
      subscription->set_filters(allowed != nullptr &&
                                allowed->NeedsFilter(filter.text(), filter.queue()));
    }
  }
  for (Subscription* subscription : forbidden) {
    const subject::Filter& filter = *subscription->filter;
    std::string text = GoQuote(filter.text());
    if (!filter.queue().empty()) text += " using queue " + GoQuote(filter.queue());
    text += " (sid " + GoQuote(subscription->sid()) + ")";
    SendError("Permissions Violation for Subscription to " + text);
    context().log.Write(LogLevel::kInfo, "Removed sub " + text + " for " + login()->UserText() +
                                             " - not authorized");
    subscriptions_.Remove(*subscription);
  }
}

void ClientSession::Expire(Subscription& subscription) {
  if (Logs(LogLevel::kDebug)) {
    Log(LogLevel::kDebug, "Auto-unsubscribe limit of " + std::to_string(subscription.max) +
                              " reached for sid '" + std::string(subscription.sid()) + "'");
  }
  subscriptions_.Remove(subscription);
}

}  // namespace martlet::session
