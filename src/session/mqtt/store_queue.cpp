#include "session/mqtt/store_queue.h"

#include <algorithm>
#include <utility>

#include <absl/container/flat_hash_set.h>

#include "base/go_text.h"
#include "delivery/route_exports.h"
#include "mqtt/write_order.h"
#include "session/mqtt/copy_interest.h"
#include "session/mqtt/copy_scope.h"
#include "session/mqtt/import_backlog.h"
#include "session/mqtt/import_spool.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::session {
namespace {

// A conflict may be that of a stream in another domain, and the own one's ack on its way.
constexpr uint64_t kOtherAnswerMs = 100;

size_t BytesOf(const StoreQueue::Write& write) {
  return write.subject.size() + write.headers.size() + write.body.size() + write.source.size();
}

// A retry of what was only slow stores it twice, so this is longer than a sync should ever take.
uint64_t StoreTimeoutMs(const Options& options) {
  return mqtt_limits::ApiTimeoutMs(options) / 2 + 1;
}

bool IsCopy(const StoreQueue::Write& write) {
  using Kind = StoreQueue::Kind;
  return write.kind == Kind::kRequired || write.kind == Kind::kOptional ||
         write.kind == Kind::kImported;
}

bool IsRetainedCopy(const StoreQueue::Write& write) {
  return write.subject.starts_with(mqtt::kRetainedPrefix);
}

bool IsSubjectTaken(const mqtt::ApiReply& reply) {
  return reply.error == mqtt::ApiError::kStoreFailed &&
         reply.description.find("per subject") != std::string::npos;
}

// Its stream is in another account, whose failures are not the publisher's.
bool IsForImporter(const StoreQueue::Write& write) {
  return write.kind == StoreQueue::Kind::kImported && !write.is_spooled;
}

// Unlike a limit of the account or the stream, this is nobody's decision to do without the message.
bool IsFaultOfServer(const mqtt::ApiReply& reply) {
  constexpr mqtt::ApiError kInsufficientResources{10023};
  return reply.is_disk_error() || reply.error == kInsufficientResources;
}

// The scope of such a copy is the server that stores it, and any member passes on what is spooled.
bool IsUnderRuleOfRoutes(const StoreQueue::Write& copy, const Options& options) {
  if (options.cluster.port == 0 || !copy.subject.starts_with(mqtt::kMessagePrefix)) return false;
  const auto topic = std::string_view(copy.subject).substr(mqtt::kMessagePrefix.size());
  return delivery::IsDeniedBy(options.cluster.exports, topic) ||
         delivery::IsDeniedBy(options.cluster.import, topic);
}

bool IsStored(const StoreQueue::Write& write, const mqtt::ApiReply& reply) {
  return reply.ok() || (write.kind == StoreQueue::Kind::kDelete &&
                        reply.description.find("found") != std::string::npos);
}

}  // namespace

StoreQueue::~StoreQueue() { account_.service().RemoveQueue(number_); }

bool StoreQueue::is_stalled() const {
  constexpr uint64_t kStalledMs = 1000;
  return !empty() && waited_ms() >= kStalledMs;
}

uint64_t StoreQueue::waited_ms() const { return account_.context().timers.now() - progress_ms_; }

ImportSpool* StoreQueue::SpoolFor(const Write& write) const {
  if (write.source.empty() || account_.streams().state() == StreamSetup::State::kFailed ||
      IsUnderRuleOfRoutes(write, *account_.context().options))
    return nullptr;
  return &account_.service().SpoolOf(account_.id());
}

bool StoreQueue::IsBehindOthers(const Write& write) const {
  if (write.kind != Kind::kImported || write.is_spooled || is_backlog_) return false;
  ImportSpool* const spool = SpoolFor(write);
  return (spool != nullptr && spool->Delays(write.account)) ||
         account_.service().FindBacklog(write.account) != nullptr;
}

const StoreQueue::Write* StoreQueue::UnconfirmedCopy(AccountId importer) const {
  const auto last = last_copies_.find(std::pair(importer, false));
  if (last == last_copies_.end() || last->second < first_) return nullptr;
  const Write& write = writes_[last->second - first_];
  return write.is_done ? nullptr : &write;
}

void StoreQueue::OnBacklogEmpty(AccountId importer) {
  if (UnconfirmedCopy(importer) == nullptr) return;
  const auto first = std::ranges::find_if(writes_, [&](const Write& write) {
    return write.kind == Kind::kImported && write.account == importer && !write.is_done;
  });
  if (first != writes_.end()) SendDeferred(&*first);
}

void StoreQueue::OnSpoolRead() {
  for (Write& write : writes_) {
    if (write.kind == Kind::kImported && !write.is_done && PreviousOf(write) == nullptr)
      SendDeferred(&write);
  }
}

bool StoreQueue::SetAsideAtOnce(Write& write) {
  if (write.kind != Kind::kImported || is_backlog_) return false;
  const Write* const previous = UnconfirmedCopy(write.account);
  if (const ImportSpool* const spool = SpoolFor(write)) {
    write.is_spooled =
        (previous == nullptr || previous->is_spooled) && spool->TakesNewCopies(write.account);
    return false;
  }
  ImportBacklog* const backlog = account_.service().FindBacklog(write.account);
  if (backlog == nullptr || !backlog->takes_new_copies() || previous != nullptr) return false;
  backlog->Add(write);
  return true;
}

void StoreQueue::SetAside(Write& write) {
  write.is_deferred = false;
  if (SpoolFor(write) == nullptr) {
    account_.service().BacklogOf(write.account).Add(write);
    write.is_done = true;
    return;
  }
  write.is_spooled = true;
  write.is_sent = false;
  if (!is_blocked_) Transmit(write);
}

void StoreQueue::Add(Write write) {
  if (SetAsideAtOnce(write)) return;
  ShardContext& context = account_.context();
  if (number_ == 0) number_ = account_.service().AddQueue(*this);
  if (empty()) progress_ms_ = context.timers.now();
  if (!timer_.armed()) context.timers.Arm(timer_, StoreTimeoutMs(*context.options));
  Append(std::move(write));
  if (!is_blocked_ && writes_.back().kind != Kind::kDelete) Transmit(writes_.back());
}

void StoreQueue::Append(Write write) {
  bytes_ += BytesOf(write);
  write.number = first_ + writes_.size();
  if (IsCopy(write)) {
    const auto [last, is_first] = last_copies_.try_emplace({write.account, IsRetainedCopy(write)});
    const uint64_t previous = std::exchange(last->second, write.number);
    if (!is_first && previous >= first_) {
      write.to_previous = static_cast<uint32_t>(write.number - previous);
      writes_[previous - first_].to_next = write.to_previous;
    }
  }
  writes_.push_back(std::move(write));
}

StoreQueue::Write* StoreQueue::PreviousOf(const Write& write) {
  if (write.to_previous == 0 || write.number - first_ < write.to_previous) return nullptr;
  Write& previous = writes_[write.number - first_ - write.to_previous];
  return previous.is_done ? nullptr : &previous;
}

StoreQueue::Write* StoreQueue::NextOf(const Write& write) {
  return write.to_next == 0 ? nullptr : &writes_[write.number - first_ + write.to_next];
}

void StoreQueue::AckAfterWrites(const mqtt::Ack& ack) {
  if (settled_ < writes_.size() && writes_.back().ack.packet_id == 0) {
    writes_.back().ack = ack;
  } else {
    writes_.push_back({.ack = ack, .is_done = true});
  }
  Advance();
}

// `account` is that of the stream.
std::string_view StoreQueue::ReplySubjectOf(Write& write, const Write* previous,
                                            MqttAccount& account) {
  std::string& reply = account_.service().scratch().reply;
  // With the zero it is another writer to the stream, whose order the held messages do not advance.
  reply.assign(account.reply_prefix()).append(write.is_spooled ? "W.0" : "W.");
  reply.append(std::to_string(number_));
  if (write.kind == Kind::kDelete) {
    mqtt::AppendToken(write.number, reply);
    return reply;
  }
  const mqtt::WriteTag tag = {.number = write.number,
                              .distance = previous == nullptr ? 0 : write.to_previous,
                              .attempt = ++write.attempt,
                              .stream = write.is_spooled ? mqtt::WriteTag::kAnyStream
                                                         : account.stream_id(IsRetainedCopy(write)),
                              .is_local = account.has_local_streams() ? 1U : 0U};
  tag.AppendTo(reply);
  return reply;
}

void StoreQueue::SendToSpool(Write& write, const Write* previous) {
  const ImportSpool::Entry entry =
      account_.service().SpoolOf(account_.id()).EntryOf(write, number_);
  if (account_.bus().Send(account_.id(), entry.subject, ReplySubjectOf(write, previous, account_),
                          entry.headers, write.body))
    return;
  account_.streams().Recheck();
  Block();
}

void StoreQueue::Transmit(Write& write) {
  const bool is_own = write.account == account_.id() || write.is_spooled;
  MqttAccount& account = is_own ? account_ : account_.service().AccountOf(write.account);
  if (is_own && !is_backlog_ && account.streams().Require() != StreamSetup::State::kReady)
    return Block();
  const Write* const previous = PreviousOf(write);
  write.is_deferred = previous != nullptr
                          ? previous->is_deferred || previous->is_spooled != write.is_spooled
                          : IsBehindOthers(write);
  if (write.is_deferred) return;
  write.is_sent = true;
  if (write.is_spooled) return SendToSpool(write, previous);

  const std::string_view reply = ReplySubjectOf(write, previous, account);
  bool is_taken = false;
  if (write.replacing == Replacing::kPurging) {
    is_taken =
        account.bus().Send(write.account, account.ApiSubject("STREAM.PURGE", mqtt::kHeldStream),
                           reply, {}, mqtt::PurgeBody(write.subject));
  } else {
    Recipient* const publisher =
        host_ == nullptr || write.kind == Kind::kDelete ? nullptr : host_->publisher();
    std::string buffer;
    const std::optional<std::string_view> headers =
        IsCopy(write)
            ? WithCopyScope(account, write.subject, write.headers, write.body.size(), buffer)
            : std::string_view(write.headers);
    if (!headers) return Withhold(write);
    is_taken =
        account.bus().Send(write.account, write.subject, reply, *headers, write.body, publisher) &&
        (!IsCopy(write) ||
         IsWantedBeyondCopyInterest(account.context(), write.account, write.subject));
  }
  if (is_taken || write.kind == Kind::kImported) return;
  account.streams().Recheck();
  Block();
}

// The timer sends its ack, because the caller may be going through the writes.
void StoreQueue::Withhold(Write& write) {
  write.is_done = true;
  // The next copy must not overtake the one before this, which it does not name.
  if (Write* const previous = PreviousOf(write)) {
    previous->to_next = write.to_next == 0 ? 0 : previous->to_next + write.to_next;
    if (Write* const next = NextOf(write)) {
      next->to_previous = previous->to_next;
    } else {
      last_copies_[{write.account, IsRetainedCopy(write)}] = previous->number;
    }
  }
  write.to_previous = 0;
  account_.context().stats.mqtt_store_failures.Add();
  account_.context().timers.Arm(timer_, 1);
}

void StoreQueue::Block() {
  constexpr unsigned kLongest = 5;  // 320 ms
  if (std::exchange(is_blocked_, true)) return;
  account_.context().timers.Arm(timer_, uint64_t{10} << std::min(refusals_++, kLongest));
}

void StoreQueue::OnReply(uint64_t number, MqttAccount& from, const BusMessage& message) {
  if (number < first_ || number - first_ >= writes_.size()) return;
  Write& write = writes_[number - first_];
  if (write.is_done || !write.is_sent ||
      (write.is_spooled ? account_.id() : write.account) != from.id())
    return;
  const mqtt::ApiReply reply = mqtt::ReadApiReply(message.headers, message.body);
  if (from.IsOfOtherDomain(reply)) return;
  if (reply.description == mqtt::kWriteOutOfOrder) return OnOutOfOrder(write, message.subject);
  if (write.is_spooled) return OnSpoolReply(write, reply);
  if (reply.ok() && IsCopy(write)) {
    uint64_t& id = from.stream_id(IsRetainedCopy(write));
    id = reply.stream_id != 0 ? reply.stream_id : std::max(id, mqtt::WriteTag::kNoStream);
  }
  if (reply.is_temporary) return write.kind == Kind::kImported ? void() : Block();
  // Its publisher has the ack already, so the timer repeats it.
  if (is_backlog_ && IsFaultOfServer(reply)) return;
  if (write.kind == Kind::kHold && OnHoldReply(write, reply)) return;
  if (IsStored(write, reply)) {
    write.is_done = true;
    write.sequence = reply.ok() ? reply.sequence : 0;
  } else {
    Fail(write, mqtt::Reason::kQuotaExceeded, reply.description);
  }
  SendDeferred(NextOf(write));
  Advance();
}

void StoreQueue::OnSpoolReply(Write& write, const mqtt::ApiReply& reply) {
  if (reply.is_temporary) return Block();
  // Only an earlier attempt can have taken its subject.
  if (reply.ok() || IsSubjectTaken(reply)) {
    write.is_done = true;
    account_.service().SpoolOf(account_.id()).OnStored(write.account);
  } else {
    Fail(write, mqtt::Reason::kQuotaExceeded, reply.description);
  }
  SendDeferred(NextOf(write));
  Advance();
}

// All that were sent behind it are refused too. The previous one is not repeated yet: after a
// planned change of leader it is stored, and its ack is on the way.
void StoreQueue::OnOutOfOrder(Write& write, std::string_view reply_subject) {
  const std::optional<mqtt::WriteTag> tag = mqtt::WriteTag::Parse(reply_subject);
  if (!tag || tag->attempt != write.attempt || write.is_deferred) return;
  for (Write* one = &write; one != nullptr; one = NextOf(*one)) one->is_deferred = true;
  if (PreviousOf(write) == nullptr && tag->distance != 0) SendDeferred(&write);
}

void StoreQueue::SendDeferred(Write* first) {
  for (Write* one = first; one != nullptr && one->is_deferred && !is_blocked_; one = NextOf(*one)) {
    if (!one->is_done) Transmit(*one);
  }
}

// Returns false if the answer decides about the write.
bool StoreQueue::OnHoldReply(Write& write, const mqtt::ApiReply& reply) {
  if (IsSubjectTaken(reply)) {
    base::TimerWheel& timers = account_.context().timers;
    if (write.replacing != Replacing::kNo) return true;
    write.replacing = Replacing::kConflict;
    if (timers.Left(timer_) > kOtherAnswerMs) timers.Arm(timer_, kOtherAnswerMs);
    return true;
  }
  if (!reply.ok()) return false;
  const bool is_purged = reply.sequence == 0;
  if (write.replacing != Replacing::kPurging) return is_purged;
  if (is_purged) {
    write.replacing = Replacing::kStoring;
    Transmit(write);
  }
  return true;
}

void StoreQueue::ReplaceHeld() {
  for (Write& write : writes_) {
    if (write.is_done || write.replacing != Replacing::kChecking) continue;
    write.replacing = Replacing::kPurging;
    Transmit(write);
  }
}

void StoreQueue::Fail(Write& write, mqtt::Reason reason, std::string_view why) {
  write.is_done = true;
  if (write.kind != Kind::kOptional && !IsForImporter(write)) write.failure = reason;
  account_.context().stats.mqtt_store_failures.Add();
  account_.LogRarely("Unable to store an MQTT message on " + base::GoQuote(write.subject) +
                     " for account " + base::GoQuote(account_.name()) + ": " + std::string(why));
}

void StoreQueue::FailAll(std::string_view why) {
  for (Write& write : writes_) {
    if (!write.is_done) Fail(write, mqtt::Reason::kServerUnavailable, why);
  }
  Advance();
}

void StoreQueue::Advance() {
  for (; settled_ < writes_.size(); ++settled_) {
    Write& write = writes_[settled_];
    if (!write.is_done && write.kind != Kind::kDelete) break;
    if (write.failure != mqtt::Reason::kSuccess) failure_ = write.failure;
    if (!write.is_done) {
      // The held message is the only copy unless the writes before have succeeded.
      write.is_done = failure_ != mqtt::Reason::kSuccess;
      if (!write.is_done) Transmit(write);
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
  const bool is_overdue = retried_ms_ >= progress_ms_ + StoreTimeoutMs(*account_.context().options);
  absl::flat_hash_set<std::pair<AccountId, std::string_view>> repeated;
  for (size_t i = 0; i < writes_.size() && !is_blocked_; ++i) {
    Write& write = writes_[i];
    // A refusal in this account says nothing about a copy that is under way in another.
    if (IsForImporter(write) && write.is_sent && !write.is_deferred && !is_overdue) continue;
    const bool is_copy = IsCopy(write);
    const std::pair<AccountId, std::string_view> key(write.account, write.subject);
    if (write.is_done ? !is_copy || !repeated.contains(key)
                      : write.kind == Kind::kDelete && i >= settled_) {
      continue;
    }
    if (is_copy) repeated.insert(key);
    if (write.is_sent) account_.context().stats.mqtt_store_retries.Add();
    write.is_done = false;
    write.replacing = Replacing::kNo;
    Transmit(write);
  }
}

// An importer's stream that has a subscription is waited for longer, because a leader that hangs
// keeps that, and it takes a while to replace it.
void StoreQueue::GiveUpOverdue() {
  const ShardContext& context = account_.context();
  const StreamSetup& streams = account_.streams();
  Importers& importers = account_.service().importers();
  const uint64_t timeout_ms = mqtt_limits::ApiTimeoutMs(*context.options);
  for (Write& write : writes_) {
    if (write.is_done) continue;
    if (IsForImporter(write)) {
      if (waited_ms() < timeout_ms ||
          (waited_ms() < 2 * timeout_ms && importers.Listens(write.account)))
        continue;
      SetAside(write);
      continue;
    }
    const bool has_failed = streams.state() == StreamSetup::State::kFailed;
    if (!has_failed && waited_ms() < mqtt_limits::ApiDeadlineMs(*context.options)) continue;
    Fail(write, has_failed ? mqtt::Reason::kUnspecified : mqtt::Reason::kServerUnavailable,
         has_failed ? streams.failure().description : "JetStream has not answered in time");
  }
}

void StoreQueue::OnTimer() {
  ShardContext& context = account_.context();
  const uint64_t now = context.timers.now();
  const uint64_t timeout_ms = StoreTimeoutMs(*context.options);
  if (!is_backlog_) GiveUpOverdue();
  bool has_conflict = false;
  for (Write& write : writes_) {
    if (write.kind == Kind::kHold && !holds_) write.is_done = true;
    if (write.is_done || write.replacing != Replacing::kConflict) continue;
    write.replacing = Replacing::kChecking;
    has_conflict = true;
  }
  Advance();
  if (empty()) {
    is_blocked_ = false;
    return;
  }
  if (is_blocked_ || now >= std::max(progress_ms_, retried_ms_) + timeout_ms) Retry();
  if (!is_blocked_)
    context.timers.Arm(timer_, std::max(progress_ms_, retried_ms_) + timeout_ms - now);
  if (host_ == nullptr) return;
  if (has_conflict) host_->CheckSession();
  host_->OnStoreProgress();
}

void StoreQueue::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(number_);
  out.Number(first_);
  out.Number(settled_);
  out.Enum(failure_);
  out.Flag(is_blocked_);
  out.Flag(holds_);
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
    out.Number(write.attempt);
    out.Flag(write.is_deferred);
    // The next binary checks the session again.
    out.Enum(write.replacing == Replacing::kChecking ? Replacing::kConflict : write.replacing);
    out.Text(write.source);
    out.Flag(write.is_spooled);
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
  holds_ = fields.Flag();
  uint64_t wait_ms = StoreTimeoutMs(*context.options);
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
        .sequence = one.Number(),
        .attempt = one.As<uint32_t>(),
        .is_deferred = one.Flag()};
    write.replacing = one.Enum(Replacing::kStoring);
    write.source = one.Text();
    write.is_spooled = one.Flag();
    if ((write.is_spooled || !write.source.empty()) &&
        (write.kind != Kind::kImported || !handover::IsWord(write.source) ||
         !write.subject.starts_with(mqtt::kMessagePrefix)))
      return one.Fail("an imported MQTT write has an invalid subject");
    if (write.replacing == Replacing::kConflict) wait_ms = kOtherAnswerMs;
    if (!write.is_done && (write.subject.empty() || !handover::IsWord(write.subject)))
      return one.Fail("an MQTT write has an invalid subject");
    Append(std::move(write));
  }
  settled_ = std::min<size_t>(settled, writes_.size());
  if (number != 0) number_ = account_.service().AddQueue(*this, number);
  progress_ms_ = context.timers.now();
  if (!empty()) context.timers.Arm(timer_, is_blocked_ ? 1 : wait_ms);
}

}  // namespace martlet::session
