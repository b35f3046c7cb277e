#include "session/mqtt/store_queue.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <absl/container/flat_hash_set.h>

#include "base/go_text.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::session {
namespace {

size_t BytesOf(const StoreQueue::Write& write) {
  return write.subject.size() + write.headers.size() + write.body.size();
}

// A retry of what was only slow stores it twice, so this is longer than a sync should ever take.
uint64_t StoreTimeoutMs(const Options& options) {
  return mqtt_limits::ApiTimeoutMs(options) / 2 + 1;
}

bool IsStored(const StoreQueue::Write& write, const mqtt::ApiReply& reply) {
  if (write.kind == StoreQueue::Kind::kHold && reply.error == mqtt::ApiError::kStoreFailed)
    return reply.description.find("per subject") != std::string::npos;
  if (write.kind == StoreQueue::Kind::kDelete)
    return reply.ok() || reply.description.find("found") != std::string::npos;
  return reply.ok();
}

}  // namespace

StoreQueue::~StoreQueue() { account_.service().RemoveQueue(number_); }

bool StoreQueue::is_stalled() const {
  constexpr uint64_t kStalledMs = 1000;
  return !empty() && account_.context().timers.now() >= progress_ms_ + kStalledMs;
}

void StoreQueue::Add(Write write) {
  ShardContext& context = account_.context();
  if (number_ == 0) number_ = account_.service().AddQueue(*this);
  if (empty()) progress_ms_ = context.timers.now();
  if (!timer_.armed()) context.timers.Arm(timer_, StoreTimeoutMs(*context.options));
  bytes_ += BytesOf(write);
  writes_.push_back(std::move(write));
  if (!is_blocked_ && writes_.back().kind != Kind::kDelete) Transmit(writes_.size() - 1);
}

void StoreQueue::AckAfterWrites(const mqtt::Ack& ack) {
  if (settled_ < writes_.size() && writes_.back().ack.packet_id == 0) {
    writes_.back().ack = ack;
  } else {
    writes_.push_back({.ack = ack, .is_done = true});
  }
  Advance();
}

void StoreQueue::Transmit(size_t index) {
  Write& write = writes_[index];
  const bool is_own = write.account == account_.id();
  MqttAccount& account = is_own ? account_ : account_.service().AccountOf(write.account);
  if (is_own && account.streams().Require() != StreamSetup::State::kReady) return Block();

  std::string& reply = account_.service().scratch().reply;
  reply.assign(account.reply_prefix()).append("W");
  for (const uint64_t number : {number_, first_ + index}) {
    std::array<char, 21> digits = {'.'};
    reply.append(digits.data(), std::to_chars(digits.data() + 1, digits.end(), number).ptr);
  }
  write.is_sent = true;
  Recipient* const publisher =
      host_ == nullptr || write.kind == Kind::kDelete ? nullptr : host_->publisher();
  if (account_.bus().Send(write.account, write.subject, reply, write.headers, write.body,
                          publisher))
    return;
  if (is_own) account.streams().Recheck();
  Block();
}

void StoreQueue::Block() {
  constexpr unsigned kLongest = 5;  // 320 ms
  if (std::exchange(is_blocked_, true)) return;
  account_.context().timers.Arm(timer_, uint64_t{10} << std::min(refusals_++, kLongest));
}

void StoreQueue::OnReply(uint64_t number, MqttAccount& from, const BusMessage& message) {
  if (number < first_ || number - first_ >= writes_.size()) return;
  Write& write = writes_[number - first_];
  if (write.is_done || !write.is_sent || write.account != from.id()) return;
  const mqtt::ApiReply reply = mqtt::ReadApiReply(message.headers, message.body);
  if (from.IsOfOtherDomain(reply)) return;
  if (reply.is_temporary) return Block();
  if (IsStored(write, reply)) {
    write.is_done = true;
    write.sequence = reply.ok() ? reply.sequence : 0;
  } else {
    Fail(write, mqtt::Reason::kQuotaExceeded, reply.description);
  }
  Advance();
}

void StoreQueue::Fail(Write& write, mqtt::Reason reason, std::string_view why) {
  write.is_done = true;
  if (write.kind != Kind::kOptional) write.failure = reason;
  account_.context().stats.mqtt_store_failures.Add();
  account_.LogRarely("Unable to store an MQTT message on " + base::GoQuote(write.subject) +
                     " for account " + base::GoQuote(account_.name()) + ": " + std::string(why));
}

void StoreQueue::Advance() {
  for (; settled_ < writes_.size(); ++settled_) {
    Write& write = writes_[settled_];
    if (!write.is_done && write.kind != Kind::kDelete) break;
    if (write.failure != mqtt::Reason::kSuccess) failure_ = write.failure;
    if (!write.is_done) {
      // The held message is the only copy unless the writes before have succeeded.
      write.is_done = failure_ != mqtt::Reason::kSuccess;
      if (!write.is_done) Transmit(settled_);
    }
    if (write.ack.packet_id != 0) write.failure = std::exchange(failure_, mqtt::Reason::kSuccess);
  }
  if (settled_ == 0 || !writes_.front().is_done) return;
  while (settled_ > 0 && writes_.front().is_done) {
    Write write = std::move(writes_.front());
    writes_.pop_front();
    ++first_;
    --settled_;
    bytes_ -= BytesOf(write);
    if (write.failure != mqtt::Reason::kSuccess) write.ack.reason = write.failure;
    if (write.ack.packet_id != 0 && host_ != nullptr) host_->OnAckDue(write);
  }
  progress_ms_ = account_.context().timers.now();
  refusals_ = 0;
  if (host_ != nullptr) host_->OnStoreProgress();
}

// A later write to the same subject is repeated as well, so that the last message stays the last.
void StoreQueue::Retry() {
  is_blocked_ = false;
  retried_ms_ = account_.context().timers.now();
  absl::flat_hash_set<std::string_view, base::TextHash> repeated;
  for (size_t i = 0; i < writes_.size() && !is_blocked_; ++i) {
    Write& write = writes_[i];
    const bool is_copy = write.kind == Kind::kRequired || write.kind == Kind::kOptional;
    if (write.is_done ? !is_copy || !repeated.contains(write.subject)
                      : write.kind == Kind::kDelete && i >= settled_) {
      continue;
    }
    if (is_copy) repeated.insert(write.subject);
    if (write.is_sent) account_.context().stats.mqtt_store_retries.Add();
    write.is_done = false;
    Transmit(i);
  }
}

void StoreQueue::OnTimer() {
  ShardContext& context = account_.context();
  const uint64_t now = context.timers.now();
  const uint64_t timeout_ms = StoreTimeoutMs(*context.options);
  if (empty()) {
    is_blocked_ = false;
    return;
  }
  const bool has_failed = account_.streams().state() == StreamSetup::State::kFailed;
  if (has_failed || now >= progress_ms_ + mqtt_limits::ApiDeadlineMs(*context.options)) {
    const std::string why = has_failed ? account_.streams().failure().description
                                       : "JetStream has not answered in time";
    for (Write& write : writes_) {
      if (!write.is_done)
        Fail(write, has_failed ? mqtt::Reason::kUnspecified : mqtt::Reason::kServerUnavailable,
             why);
    }
    is_blocked_ = false;
    return Advance();
  }
  if (is_blocked_ || now >= std::max(progress_ms_, retried_ms_) + timeout_ms) Retry();
  if (!is_blocked_)
    context.timers.Arm(timer_, std::max(progress_ms_, retried_ms_) + timeout_ms - now);
}

void StoreQueue::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(number_);
  out.Number(first_);
  out.Number(settled_);
  out.Enum(failure_);
  out.Flag(is_blocked_);
  const handover::Writer::Group all(out);
  for (const Write& write : writes_) {
    const handover::Writer::Group one(out);
    out.Enum(write.kind);
    out.Number(write.account);
    for (const std::string* text : {&write.subject, &write.headers, &write.body}) out.Text(*text);
    out.Enum(write.ack.type);
    out.Number(write.ack.packet_id);
    out.Enum(write.ack.reason);
    out.Flag(write.is_sent);
    out.Flag(write.is_done);
    out.Enum(write.failure);
    out.Number(write.sequence);
  }
}

// The writes keep their numbers, so the answers that are on their way still count.
void StoreQueue::Import(handover::Reader& in) {
  constexpr auto kLastReason = mqtt::Reason::kMaximumConnectTime;
  ShardContext& context = account_.context();
  handover::Reader fields = in.Group();
  const uint64_t number = fields.Number();
  first_ = fields.Number(INT64_MAX);
  const uint64_t settled = fields.Number();
  failure_ = fields.Enum(kLastReason);
  is_blocked_ = fields.Flag();
  for (handover::Reader all = fields.Group(); all.more();) {
    handover::Reader one = all.Group();
    Write write = {
        .kind = one.Enum(Kind::kDelete),
        .account = context.accounts.Read(one),
        .subject = std::string(one.Text()),
        .headers = std::string(one.Text()),
        .body = std::string(one.Text()),
        .ack = {one.Enum(mqtt::PacketType::kPubcomp), one.As<uint16_t>(), one.Enum(kLastReason)},
        .is_sent = one.Flag(),
        .is_done = one.Flag(),
        .failure = one.Enum(kLastReason),
        .sequence = one.Number()};
    if (!write.is_done && (write.subject.empty() || !handover::IsWord(write.subject)))
      return one.Fail("an MQTT write has an invalid subject");
    bytes_ += BytesOf(write);
    writes_.push_back(std::move(write));
  }
  settled_ = std::min<size_t>(settled, writes_.size());
  if (number != 0) number_ = account_.service().AddQueue(*this, number);
  progress_ms_ = context.timers.now();
  if (!empty()) context.timers.Arm(timer_, is_blocked_ ? 1 : StoreTimeoutMs(*context.options));
}

}  // namespace martlet::session
