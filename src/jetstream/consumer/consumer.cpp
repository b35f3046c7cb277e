#include "jetstream/consumer/consumer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <tuple>
#include <utility>

#include "base/go_parse.h"
#include "base/simulator_hooks.h"
#include "jetstream/account.h"
#include "jetstream/consumer/consumer_state.h"
#include "jetstream/consumer/queue_features.h"
#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/stream/stream.h"
#include "subject/ack_mark.h"

namespace martlet::jetstream {
namespace {

template <class... Numbers>
void AppendTokens(std::string& subject, subject::AckMark mark, Numbers... numbers) {
  constexpr size_t kDigitsMax = 20;
  std::array<char, sizeof...(numbers) * (1 + subject::kAckZerosMax + kDigitsMax)> text;
  char* end = text.data();
  const auto append = [&](auto number) {
    *end++ = '.';
    if (mark != 0) {
      end = std::fill_n(end, mark & subject::kAckZerosMax, '0');
      mark >>= subject::kAckMarkBits;
    }
    end = std::to_chars(end, end + kDigitsMax, number).ptr;
  };
  (append(numbers), ...);
  subject.append(text.data(), static_cast<size_t>(end - text.data()));
}

// A domain is there to be told from others, and the long form of the subject names it anyway.
subject::AckMark AckMarkToSend(const Settings& settings) {
  const JetStreamOptions& options = settings.options;
  if (settings.ack_mark != 0 || options.domain.empty() || options.ack_fc_v2)
    return settings.ack_mark;
  return subject::AckMarkOfSide(options.domain);
}

// `scope` names the consumer in the short form. A linked server marks a delivery that has no mark
// with the name under which it knows this side.
bool IsAckForNamesake(std::string_view subject, std::string_view scope, const Stream& stream) {
  const Settings& settings = stream.context().settings;
  const size_t first_number = subject::AckSubject::kRoot.size() + scope.size() + 1;
  if (!settings.shares_streams() &&
      (first_number >= subject.size() || subject[first_number] != '0'))
    return false;
  const subject::AckMark mark = subject::AckMarkOf(subject);
  return mark != 0 && mark != settings.ack_mark &&
         std::ranges::count(stream.config().homes, mark, &FormerHome::ack_mark) == 0 &&
         mark != subject::AckMarkOfSide(settings.options.domain) &&
         mark != subject::AckMarkOfSide(settings.cluster_name) &&
         mark != subject::AckMarkOfSide(settings.server_name);
}

bool IsSimulated() { return base::OnSimulatedState != nullptr; }

// A start or another replica has only `before` and the change.
[[gnu::cold]] void CheckChange(const ConsumerRecord& before, const ConsumerChange& change,
                               const ConsumerRecord& after) {
  ConsumerState state(before);
  state.Apply(change);
  const ConsumerRecord replayed = state.Record();
  SIMULATOR_CHECK(replayed.position() == after.position() && after.position() >= before.position());
  SIMULATOR_CHECK(replayed.pending == after.pending);
  SIMULATOR_CHECK(replayed.redelivered == after.redelivered);
  if (!replayed.queue || !after.queue) return;
  SIMULATOR_CHECK(replayed.queue->keys == after.queue->keys);
  SIMULATOR_CHECK(replayed.queue->leases == after.queue->leases);
  // A purge drops dying messages at once, but notes that only at its end.
  SIMULATOR_CHECK(std::ranges::includes(replayed.queue->dying, after.queue->dying, {},
                                        &DyingRecord::sequence, &DyingRecord::sequence));
}

}  // namespace

Consumer::Consumer(Stream& stream, ConsumerConfig config, std::string name,
                   std::optional<store::Checkpoint> checkpoint)
    : stream_(stream),
      context_(stream.context()),
      name_(std::move(name)),
      created_ns_(context_.now()),
      config_(std::move(config)),
      checkpoint_(*this, context_, std::move(checkpoint)),
      cursor_(stream.log(), config_) {
  cursor_.Start(config_);
  acks_.Start(cursor_.next() - 1);
  Begin();
  checkpoint_.ChangeAll();
  if (pause_.is_active()) pause_.Tell();
  shared_.Tell("CREATED", "consumer_action",
               [](json::Writer& json) { json.Member("action", "create"); });
}

Consumer::Consumer(Stream& stream, const ConsumerRecord& record, const store::CountRequest* backlog,
                   std::optional<store::Checkpoint> checkpoint)
    : stream_(stream),
      context_(stream.context()),
      name_(record.name),
      created_ns_(record.created_ns),
      config_(record.config),
      checkpoint_(*this, context_, std::move(checkpoint)),
      cursor_(stream.log(), config_) {
  cursor_.Restore(record, backlog);
  acks_.Restore(record);
  RestoreFeatures(record);
  Begin();
  // The other replicas need to know which pull requests this leader has.
  if (queue_ != nullptr || !HasPositionOf(record) || config_ != record.config ||
      (context_.commits->has_log() && !record.pulls.empty())) {
    checkpoint_.ChangeAll();
  } else if (context_.commits->has_log()) {
    TrackChanges(true);
    pull_.requests().Replace(record.replaced_pulls, context_.records_pulls);
    if (pull_.requests().has_changes()) checkpoint_.Change(true);
  }
  pull_.Inherit(record.pulls);
  // Clients get a moment to reconnect and acknowledge what became due while the server was down.
  if (!acks_.state().pending().empty()) {
    acks_.AwaitAcks(context_.now() + std::min(acks_.AckWaitOf(0), kSecondNs));
  }
  if (IsSimulated()) CheckInvariants();
}

void Consumer::Begin() {
  const int64_t now = context_.now();
  purges_ = stream_.consumers().purges();
  stream_.account().catalog().Add(&Totals::consumers, 1);
  Subscribe();
  inactivity_.SetThreshold(config_.inactive_threshold_ns);
  SetRate();
  if (config_.replay_policy == ReplayPolicy::kOriginal) {
    pace_.ReplayUpTo(stream_.log().state().last_sequence);
  }
  if (config_.is_push()) {
    ListPush();
    push_.Start(now);
    CheckInterest();
  }
  shared_.Touch();
  inactivity_.Watch(config_.is_push() && push_.bound());
}

bool Consumer::HasPositionOf(const ConsumerRecord& record) const {
  const auto position = [](const ConsumerRecord& of) {
    return std::tie(of.next, of.resume, of.selected, of.delivered, of.floor, of.pending,
                    of.redelivered);
  };
  ConsumerRecord own;
  cursor_.Record(own);
  acks_.Record(own);
  return position(own) == position(record);
}

Consumer::~Consumer() {
  UnlistPush();
  stream_.account().catalog().Add(&Totals::consumers, -1);
}

void Consumer::ListPush() {
  if (!config_.is_push()) return;
  context_.engine.push_consumers[stream_.account_id()].Add(config_.deliver_subject, this);
}

void Consumer::UnlistPush() {
  if (!config_.is_push()) return;
  context_.engine.push_consumers[stream_.account_id()].Remove(config_.deliver_subject, this);
}

void Consumer::SetRate() {
  const int64_t own = stream_.config().max_message_bytes;
  pace_.SetRate({config_.rate_limit_bps, own > 0 ? own : context_.settings.max_payload_bytes,
                 context_.now()});
}

bool Consumer::Save(bool sync) {
  const bool saved = checkpoint_.Save(sync, [this](bool& change) { return StateText(change); });
  TrackChanges(checkpoint_.TakesChange(false));
  return saved;
}

bool Consumer::Stage() {
  const bool staged = checkpoint_.Stage([this](bool& change) { return StateText(change); });
  TrackChanges(false);
  return staged;
}

bool Consumer::Apply(bool durable) {
  const bool applied = checkpoint_.Apply(durable);
  TrackChanges(checkpoint_.TakesChange(true));
  return applied;
}

std::string Consumer::StateText(bool& change) const {
  std::string text;
  json::Writer json(text);
  change = change && acks_.state().changed();
  change ? WriteFields(Change(), json) : WriteFields(Record(), json);
  return text;
}

ConsumerRecord Consumer::Record() const {
  ConsumerRecord record;
  record.name = name_;
  record.created_ns = created_ns_;
  record.config = config_;
  if (queue_ != nullptr) record.queue = queue_->Record(nullptr);
  cursor_.Record(record);
  acks_.Record(record);
  return record;
}

ConsumerChange Consumer::Change() const {
  ConsumerChange change = {.next = cursor_.next()};
  acks_.Record(change);
  if (queue_ != nullptr) change.queue = queue_->Record(&change.messages);
  if (tracked_from_ != nullptr) CheckChange(*tracked_from_, change, Record());
  return change;
}

void Consumer::TrackChanges(bool on) {
  acks_.TrackChanges(on);
  if (IsSimulated()) tracked_from_ = on ? std::make_unique<ConsumerRecord>(Record()) : nullptr;
}

std::optional<ConsumerChange> Consumer::TakeChange() {
  if (checkpoint_.TakeNeedsWhole() || !acks_.state().changed()) return std::nullopt;
  ConsumerChange change = Change();
  TrackChanges(true);
  changed_pulls_.Unlink();
  change.pulls = pull_.requests().TakeChanges();
  return change;
}

ConsumerRecord Consumer::TakeRecord() {
  TrackChanges(true);
  changed_pulls_.Unlink();
  ConsumerRecord record = Record();
  record.pulls = pull_.requests().TakeAll(context_.records_pulls);
  return record;
}

std::vector<std::string> Consumer::AckSubjects() const {
  if (config_.ack_policy != AckPolicy::kAll && config_.ack_policy != AckPolicy::kExplicit)
    return {};
  return {"$JS.ACK." + shared_.scope_v1() + ".*.*.*.*.*",
          "$JS.ACK." + shared_.scope_v2() + ".*.*.*.*.>"};
}

std::vector<std::string> Consumer::RequestSubjects() const {
  std::vector<std::string> subjects;
  if (config_.flow_control) {
    subjects = {"$JS.FC." + shared_.scope_v1() + ".*", "$JS.FC." + shared_.scope_v2() + ".*"};
  }
  subjects.push_back(std::string(kPullPrefix) + shared_.scope_v1());
  subjects.push_back("$JS.API.CONSUMER.RESET." + shared_.scope_v1());
  return subjects;
}

void Consumer::Subscribe() {
  const auto add = [&](const std::string& subject, Handler handler) {
    inlets_.push_back(std::make_unique<Inlet>(context_, stream_.account_id(), subject, handler));
  };
  for (const std::string& subject : AckSubjects())
    add(subject, Handler::Bind<&Consumer::OnAck>(this));
  for (const std::string& subject : RequestSubjects()) {
    add(subject, subject.starts_with("$JS.FC.")     ? Handler::Bind<&Consumer::OnFlow>(this)
                 : subject.starts_with(kPullPrefix) ? Handler::Bind<&PullDelivery::OnNext>(&pull_)
                                                    : Handler::Bind<&Consumer::OnReset>(this));
  }
}

// The stream
// ---------------------------------------------------------------------------------------

void Consumer::OnStored(uint64_t sequence, std::string_view subject) {
  if (!cursor_.OnStored(sequence, subject)) return;
  if (config_.is_push() ? push_.bound() : pull_.waiting() > 0) WantDelivery();
}

void Consumer::OnRemoved(uint64_t sequence, std::string_view subject) {
  cursor_.OnRemoved(sequence, subject);
  if (queue_ != nullptr) [[unlikely]]
    queue_->OnRemoved(sequence);
  acks_.OnRemoved(sequence);
  if (shared_.pace_timer().armed()) WantDelivery();  // it may be the message that is held
}

void Consumer::OnPurging(uint64_t sequence, std::string_view subject) {
  cursor_.OnRemoved(sequence, subject);
  if (queue_ != nullptr) [[unlikely]]
    queue_->OnRemoved(sequence);
  acks_.OnPurging(sequence);
}

void Consumer::OnEmptied() {
  cursor_.OnEmptied();
  if (queue_ != nullptr) queue_->OnEmptied();
}

void Consumer::FollowPurges() {
  const ConsumerSet& set = stream_.consumers();
  if (std::exchange(purges_, set.purges()) == set.purges()) return;
  cursor_.OnPurged(set.purged_below());
  acks_.OnPurged(set.purged_below());
  if (shared_.pace_timer().armed()) WantDelivery();
}

// Source: reference needAck.
bool Consumer::Needs(uint64_t sequence, std::string_view subject) const {
  if (!cursor_.filter().Matches(subject)) return false;
  if (sequence > acks_.state().floor().stream &&
      (config_.ack_policy != AckPolicy::kExplicit || sequence >= cursor_.next() ||
       acks_.state().IsPending(sequence) || (queue_ != nullptr && queue_->IsHeld(sequence)))) {
    return true;
  }
  return acks_.state().WasRedelivered(sequence);
}

void Consumer::Pass(uint64_t up_to) {
  // Those that were pushed before the follower moved into this cluster.
  const auto& pending = acks_.state().pending();
  if (config_.ack_policy == AckPolicy::kFlowControl && !pending.empty() &&
      pending.begin()->first <= up_to) {
    checkpoint_.Change();
    acks_.Acknowledge(std::prev(pending.upper_bound(up_to))->first, 0, 1);
  }
  for (uint64_t at = cursor_.NextMatch(); at != 0 && at <= up_to; at = cursor_.NextMatch()) {
    cursor_.Skip(at);
    acks_.Pass(at);
  }
}

void Consumer::CheckInterest() {
  if (!config_.is_push()) return;
  const bool has_changed = push_.CheckInterest();
  // A follower on a stream shard can lose its import without a notice.
  if (push_.bound() && config_.may_feed_stream()) {
    context_.ArmAt(follower_timer_, context_.now() + 5 * kSecondNs);
  }
  if (!has_changed) return;
  push_.bound() ? WantDelivery() : shared_.Touch();
  inactivity_.Watch(push_.bound());
}

// Delivery
// -----------------------------------------------------------------------------------------

Consumer::Found Consumer::FindNext(NextDelivery& next) {
  if (acks_.FindAgain(next)) return Found::kMessage;
  if (acks_.state().has_again()) return Found::kUnreadable;
  if (acks_.full()) return Found::kBlocked;
  if (!cursor_.Refresh()) return Found::kUnreadable;
  next = {};
  if (queue_ != nullptr && queue_->order() != nullptr) [[unlikely]]
    return queue_->order()->FindNext(queue_->settings().window, next);
  while (cursor_.has_selected()) {
    if (stream_.IsHidden(cursor_.next_selected())) return Found::kNothing;
    if (shared_.Read(cursor_.next_selected(), next.message)) return Found::kMessage;
    if (!stream_.DropDamaged(cursor_.next_selected())) return Found::kUnreadable;
  }
  while (cursor_.undelivered() > 0) {
    const uint64_t sequence = cursor_.NextMatch();
    if (stream_.IsHidden(sequence)) break;
    if (shared_.Read(sequence, next.message)) return Found::kMessage;
    if (!stream_.DropDamaged(sequence)) return Found::kUnreadable;
  }
  return Found::kNothing;
}

bool Consumer::Deliver(size_t messages_max, size_t bytes_max) {
  Found found = Found::kNothing;
  shared_.pace_timer().Disarm();
  FollowPurges();
  if (IsSimulated()) CheckInvariants();
  int64_t turn_ns = context_.now();
  for (size_t sent = 0, bytes = 0;; ++sent) {
    if (pause_.is_active() ||
        (config_.is_push() ? !push_.bound() || push_.stalls() : pull_.waiting() == 0)) {
      break;
    }
    if (sent == messages_max || bytes >= bytes_max || context_.host.IsCongested()) {
      shared_.ContinueDelivery();
      return bytes >= bytes_max;
    }
    NextDelivery next;
    found = FindNext(next);
    // The clock moves if a read has waited, and the client may have gone meanwhile.
    if (sent == 0 || context_.now() != turn_ns) context_.served_reply.clear();
    turn_ns = context_.now();
    if (found != Found::kMessage) break;
    if (stream_.expiry().Withholds(next.message)) {
      shared_.ContinueDelivery();
      return false;
    }
    bytes += next.message.body.size();
    context_.steps += StepsFor(next.message.body.size());
    if (!Send(next)) break;
  }
  // Nothing else tells when the disk can be read again.
  if (found == Found::kUnreadable)
    context_.ArmAt(shared_.pace_timer(), context_.now() + kReadRetryNs);
  if (found == Found::kUnreadable && AwaitsBucket(context_)) {
    context_.offload->reader().WakeLater(name());
    context_.offload->reader().Prefetch(name(), cursor_.ahead());
  }
  if (found == Found::kUnreadable && BucketHasFailed(context_) && !config_.is_push())
    pull_.FailWithoutWait();
  // Waiting clients learn what has become of their requests.
  if (!config_.is_push()) CheckRequests(found != Found::kBlocked && !shared_.pace_timer().armed());
  return false;
}

void Consumer::CheckRequests(bool at_end) {
  pull_.CheckRequests(at_end);
  // Without acks they wait for its position, which is lazy.
  if (!pull_.requests().has_changes() ||
      (changed().linked() && config_.ack_policy == AckPolicy::kNone))
    return;
  if (context_.changed_pulls.empty()) context_.changed_pulls_since = context_.timers.now();
  context_.changed_pulls.Add(changed_pulls_);
}

bool Consumer::Send(const NextDelivery& next) {
  const store::StoredMessage& message = next.message;
  const uint64_t left = undelivered() - (next.again ? 0 : 1);
  std::string& ack = context_.text_buffer.assign("$JS.ACK.").append(shared_.scope());
  AppendTokens(ack, AckMarkToSend(context_.settings), next.deliveries, message.sequence,
               acks_.state().delivered().consumer + 1, message.time_ns, left);
  std::string headers;
  std::string_view shown_headers = message.headers;
  std::string_view body = message.body;
  if (config_.headers_only) {
    headers = message.headers;
    AddHeader(headers, "Nats-Msg-Size", message.body_bytes());
    shown_headers = headers;
    body = {};
  }
  const auto bytes = static_cast<int64_t>(message.subject.size() + ack.size() +
                                          shown_headers.size() + body.size());
  std::string_view subject = config_.deliver_subject;
  std::string completed;  // what the request is told behind its last message
  const int64_t now = context_.now();
  if (const int64_t due = pace_.Due(message, next.again, bytes, now); due > now) {
    context_.ArmAt(shared_.pace_timer(), due);
    return false;
  }
  if (config_.is_push() && shared_.AwaitsLink(subject, bytes)) return false;
  if (!config_.is_push()) {
    const PullRequest* const request = pull_.NextRequest(bytes);
    if (request == nullptr) return false;
    if (context_.served_reply != request->reply)
      last_reply_ = context_.served_reply = request->reply;
    subject = context_.served_reply;  // Serve() may end the request
    if (config_.priority_policy == PriorityPolicy::kPinnedClient) {
      if (headers.empty()) headers = message.headers;
      AddHeader(headers, "Nats-Pin-Id", pull_.pin().id());
      shown_headers = headers;
    }
    completed = pull_.Serve();
  }

  const uint64_t sequence = message.sequence;
  const bool awaits_ack = config_.ack_policy != AckPolicy::kNone;
  if (!next.again && !next.was_held) cursor_.Advance(sequence);
  if (queue_ != nullptr && queue_->order() != nullptr) [[unlikely]] {
    queue_->order()->OnDelivered(next);
    checkpoint_.SaveBeforeDeliveries();
  }
  acks_.OnDelivered(next, now);
  pace_.OnSent(message, next.again, now);

  const bool delivered = context_.outbox.Send({.account = stream_.account_id(),
                                               .subject = subject,
                                               .shown_subject = message.subject,
                                               .reply = ack,
                                               .headers = shown_headers,
                                               .body = body,
                                               .purpose = Purpose::kDelivery,
                                               .may_precede_commit = !config_.may_feed_stream()});
  if (!completed.empty()) shared_.SendHeaders(subject, completed);
  if (config_.is_push()) {
    push_.OnSent(bytes, now);
    if (!delivered) CheckInterest();
  }
  if (!awaits_ack) stream_.OnAcknowledged(sequence);
  return true;
}

void Consumer::OnAck(const Incoming& message) {
  if (stream_.is_parked()) [[unlikely]]
    return;
  if (IsAckForNamesake(message.subject, shared_.scope_v1(), stream_)) return;
  if (const auto request = acks_.OnAck(message)) pull_.AddRequest(message.reply, *request);
}

void Consumer::Take(const Incoming& message) {
  if (message.subject.starts_with(kPullPrefix)) return pull_.OnNext(message);
  if (!AckSubjects().empty()) OnAck(message);
}

void Consumer::OnFlow(const Incoming& message) {
  if (!push_.AnswerFlow(message.subject)) return;
  checkpoint_.Change();
  WantDelivery();
  if (config_.ack_policy != AckPolicy::kFlowControl) return;
  const auto stream = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Stream"));
  const auto consumer = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Consumer"));
  if (!stream || *stream <= 0) return;
  acks_.Acknowledge(static_cast<uint64_t>(*stream),
                    static_cast<uint64_t>(std::max<int64_t>(consumer.value_or(0), 0)), 1);
}

// Its life
// -----------------------------------------------------------------------------------------

// Source: reference deleteNotActive.
bool Consumer::CheckInactive() {
  CheckInterest();
  if (!inactivity_.has_limit() || push_.bound()) return false;
  if (config_.is_push()) return inactivity_.HasPassed(shared_.last_active_ns());
  CheckRequests(false);
  // Whoever has pulled messages may be at work on them.
  return inactivity_.HasPassed(pull_.waiting() > 0 ? context_.now() : shared_.last_active_ns()) &&
         inactivity_.HasPassed(acks_.LastDue());
}

void Consumer::Finish(std::string_view status, bool with_rest) {
  pull_.Finish(status, with_rest);
  if (with_rest) return;  // the server stops; the consumer stays
  if (queue_ != nullptr) queue_->OnDeleted();
  shared_.Tell("DELETED", "consumer_action",
               [](json::Writer& json) { json.Member("action", "delete"); });
}

void Consumer::Resign() {
  if (context_.records_pulls) pull_.requests().DropRecorded();
  pull_.Finish("409 Leadership Change", true);
}

void Consumer::CheckIsNotStalled() const {
  const bool is_awaited =
      config_.is_push() ? push_.bound() && !push_.stalls() : pull_.waiting() > 0;
  if (!is_awaited || shared_.wants_delivery() || pause_.will_resume() ||
      shared_.pace_timer().armed() || pull_.may_lack_interest() ||
      config_.priority_policy == PriorityPolicy::kPinnedClient ||
      config_.priority_policy == PriorityPolicy::kOverflow ||
      purges_ != stream_.consumers().purges() || stream_.has_work())
    return;
  SIMULATOR_CHECK(!acks_.state().has_again());
  if (queue_ != nullptr && queue_->order() != nullptr) return;
  SIMULATOR_CHECK(acks_.full() || cursor_.undelivered() == 0 ||
                  stream_.IsHidden(stream_.log().state().last_sequence));
}

void Consumer::CheckInvariants() const {
  // A repair guesses the subjects of lost messages, so their removal may pass this consumer by.
  if (stream_.log().pager().repairs() > 0) return;
  cursor_.CheckInvariants(stream_.config().storage == Storage::kMemory);
  acks_.CheckInvariants();
  if (queue_ != nullptr) queue_->CheckInvariants();
}

}  // namespace martlet::jetstream
