#include "jetstream/consumer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <limits>
#include <utility>

#include "auth/nkey.h"
#include "base/ascii.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/advisory.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

struct ResetBody {
  using IsObject = void;
  uint64_t sequence = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("seq", self.sequence);
  }
};

struct NakOptions {
  using IsObject = void;
  int64_t delay_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("delay", self.delay_ns);
  }
};

// The numbers in the subject of an acknowledgement.
struct AckSubject {
  uint64_t deliveries = 0;
  uint64_t stream_sequence = 0;
  uint64_t consumer_sequence = 0;
};

// `$JS.ACK.<stream>.<consumer>.` and five numbers; the newer form has two more tokens in front of
// the stream. Source: reference ackReplyInfo.
AckSubject ReadAckSubject(std::string_view subject) {
  std::array<std::string_view, 16> tokens;
  size_t count = 0;
  subject::ForEachToken(subject, [&](std::string_view token) {
    if (count < tokens.size()) tokens[count++] = token;
    return true;
  });
  const size_t numbers = count >= 11 ? 6 : 4;
  if (count < numbers + 3) return {};
  const auto number = [&](size_t at) -> uint64_t {
    uint64_t value = 0;
    const std::string_view token = tokens[numbers + at];
    std::from_chars(token.data(), token.data() + token.size(), value);
    return value;
  };
  return {number(0), number(1), number(2)};
}

void WritePair(std::string_view name, const SequencePair& pair, int64_t active_ns,
               json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("consumer_seq", pair.consumer);
  json.Member("stream_seq", pair.stream);
  if (active_ns != 0) json.Member("last_active", std::string_view(base::GoTime(active_ns)));
  json.EndObject();
}

}  // namespace

Consumer::Consumer(Stream& stream, ConsumerConfig config, std::string name,
                   std::optional<store::Checkpoint> checkpoint)
    : stream_(stream),
      context_(stream.context()),
      name_(std::move(name)),
      created_ns_(context_.now()),
      config_(std::move(config)),
      filter_(config_.AllFilters()),
      checkpoint_(std::move(checkpoint)),
      requests_(static_cast<size_t>(std::max<int64_t>(config_.max_waiting, 1)),
                config_.priority_policy == PriorityPolicy::kPrioritized) {
  Start();
  Begin();
  Tell("CREATED", "consumer_action", [](json::Writer& json) { json.Member("action", "create"); });
}

Consumer::Consumer(Stream& stream, const ConsumerRecord& record,
                   std::optional<store::Checkpoint> checkpoint)
    : stream_(stream),
      context_(stream.context()),
      name_(record.name),
      created_ns_(record.created_ns),
      config_(record.config),
      filter_(config_.AllFilters()),
      checkpoint_(std::move(checkpoint)),
      requests_(static_cast<size_t>(std::max<int64_t>(config_.max_waiting, 1)),
                config_.priority_policy == PriorityPolicy::kPrioritized) {
  Restore(record);
  Begin();
  // Whoever works on them has as much time as if he had just got them.
  if (!state_.pending().empty()) AwaitAcks(context_.now() + AckWaitOf(0));
}

void Consumer::Begin() {
  const int64_t now = context_.now();
  Subscribe();
  SetIdleLimit();
  Pause(config_.pause_until);
  if (config_.is_push()) {
    if (config_.flow_control) flow_ = FlowWindow::Started();
    if (config_.rate_limit_bps > 0) {
      const int64_t own = stream_.config().max_message_bytes;
      rate_ = RateLimit(config_.rate_limit_bps, own > 0 ? own : context_.settings.max_payload_bytes,
                        now);
    }
    if (config_.replay_policy == ReplayPolicy::kOriginal) {
      replay_end_ = stream_.log().state().last_sequence;
    }
    CheckInterest();
    if (config_.heartbeat_ns > 0) {
      next_heartbeat_ns_ = now + config_.heartbeat_ns;
      context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
    }
  }
  Touch();
  ArmIdleTimer();
}

Consumer::~Consumer() = default;

template <class Write>
void Consumer::Tell(std::string_view event, std::string_view type, Write&& write) {
  Advise(context_, stream_.account_id(),
         "ADVISORY.CONSUMER." + std::string(event) + "." + stream_.name() + "." + name_,
         "advisory.v1." + std::string(type), [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream_.name()));
           json.Member("consumer", std::string_view(name_));
           write(json);
         });
}

// Source: reference selectStartingSeqNo.
void Consumer::Start() {
  const store::MessageLog& log = stream_.log();
  const store::LogState& state = log.state();
  uint64_t first = 0;
  switch (config_.deliver_policy) {
    case DeliverPolicy::kAll:
    case DeliverPolicy::kUndefined:
      first = state.first_sequence;
      break;
    case DeliverPolicy::kLast:
      first = state.last_sequence;
      if (!filter_.all()) {
        first = 0;
        for (const std::string& one : filter_.filters()) first = std::max(first, log.Last(one));
      }
      break;
    case DeliverPolicy::kNew:
      first = state.last_sequence + 1;
      break;
    case DeliverPolicy::kByStartSequence:
      first = config_.start_sequence;
      break;
    case DeliverPolicy::kByStartTime:
      first = log.FromTime(ParseTime(config_.start_time).value_or(0));
      break;
    case DeliverPolicy::kLastPerSubject:
      selected_ = log.LastOfEach(config_.AllFilters());
      first = selected_.empty() ? state.last_sequence + 1 : selected_.front();
      resume_ = state.last_sequence + 1;
      std::reverse(selected_.begin(), selected_.end());
      break;
  }
  if (config_.deliver_policy != DeliverPolicy::kByStartSequence) {
    first = std::min(first, state.last_sequence + 1);
  }
  next_ = std::max<uint64_t>({first, state.first_sequence, 1});
  state_.Start(next_ - 1);
  undelivered_ = selected_.empty() ? log.Count(filter_, next_) : selected_.size();
}

// Its stream may have lost messages that a machine had not synced when it went down: those to come
// have their sequences, and are new to the consumer.
void Consumer::Restore(const ConsumerRecord& record) {
  const store::LogState& log = stream_.log().state();
  next_ = std::min(record.next, log.last_sequence + 1);
  resume_ = std::min(record.resume, log.last_sequence + 1);
  selected_ = record.selected;
  AckState::PendingMap pending;
  for (size_t i = 0; i + 2 < record.pending.size(); i += 3) {
    pending[static_cast<uint64_t>(record.pending[i])] = {
        static_cast<uint64_t>(record.pending[i + 1]), record.pending[i + 2]};
  }
  absl::flat_hash_map<uint64_t, uint64_t> redelivered;
  for (size_t i = 0; i + 1 < record.redelivered.size(); i += 2) {
    redelivered[record.redelivered[i]] = record.redelivered[i + 1];
  }
  const auto pair = [](const std::vector<uint64_t>& from) {
    return from.size() == 2 ? SequencePair{from[0], from[1]} : SequencePair();
  };
  state_.Restore(pair(record.delivered), pair(record.floor), std::move(pending),
                 std::move(redelivered));
  ForgetRemoved(0);
  Recount();
}

void Consumer::Change(bool urgent) {
  if (!checkpoint_) return;
  urgent_ |= urgent;
  if (!std::exchange(changed_, true)) context_.changed_consumers.push_back(this);
}

bool Consumer::Save(bool sync) {
  changed_ = urgent_ = false;
  if (!checkpoint_) return true;
  return Conclude(sync ? checkpoint_->SaveTwice(StateText())
                       : checkpoint_->Save(StateText(), false));
}

bool Consumer::Stage() {
  changed_ = urgent_ = false;
  return !checkpoint_ || Conclude(checkpoint_->Stage(StateText(), *context_.journal));
}

// A state that is not stored is tried again.
bool Consumer::Conclude(bool stored) {
  if (!stored) Change();
  return stored;
}

std::string Consumer::StateText() const {
  ConsumerRecord record = {.name = name_,
                           .created_ns = created_ns_,
                           .config = config_,
                           .next = next_,
                           .resume = resume_,
                           .selected = selected_,
                           .delivered = {state_.delivered().consumer, state_.delivered().stream},
                           .floor = {state_.floor().consumer, state_.floor().stream}};
  for (const auto& [sequence, pending] : state_.pending()) {
    record.pending.insert(
        record.pending.end(),
        {static_cast<int64_t>(sequence), static_cast<int64_t>(pending.delivery), pending.time_ns});
  }
  for (const auto& [sequence, times] : state_.redeliveries()) {
    record.redelivered.insert(record.redelivered.end(), {sequence, times});
  }
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  return text;
}

void Consumer::Subscribe() {
  const std::string own = stream_.name() + "." + name_;
  const auto add = [&](const std::string& subject, Handler handler) {
    inlets_.push_back(std::make_unique<Inlet>(context_, stream_.account_id(), subject, handler));
  };
  if (config_.ack_policy == AckPolicy::kAll || config_.ack_policy == AckPolicy::kExplicit) {
    const std::string& domain = context_.settings.options.domain;
    add("$JS.ACK." + own + ".*.*.*.*.*", Handler::Bind<&Consumer::OnAck>(this));
    add("$JS.ACK." + (domain.empty() ? "_" : domain) + "." +
            auth::ShortHash(stream_.account().name()) + "." + own + ".*.*.*.*.>",
        Handler::Bind<&Consumer::OnAck>(this));
  }
  if (config_.flow_control) {
    add("$JS.FC." + own + ".*", Handler::Bind<&Consumer::OnFlow>(this));
  }
  add("$JS.API.CONSUMER.MSG.NEXT." + own, Handler::Bind<&Consumer::OnNext>(this));
  add("$JS.API.CONSUMER.RESET." + own, Handler::Bind<&Consumer::OnReset>(this));
}

void Consumer::WantDelivery() {
  if (std::exchange(is_ready_, true)) return;
  context_.ready.push_back(this);
  context_.host.WantWork();
}

// The stream
// ---------------------------------------------------------------------------------------

void Consumer::OnStored(uint64_t sequence, const store::Subject& subject) {
  if (sequence < next_ && selected_.empty()) return;
  if (!filter_.Matches(subject)) return;
  ++undelivered_;
  if (config_.is_push() ? bound_ : !requests_.empty()) WantDelivery();
}

void Consumer::OnRemoved(uint64_t sequence, const store::Subject& subject) {
  if (!selected_.empty()) {
    const auto found = std::find(selected_.begin(), selected_.end(), sequence);
    if (found != selected_.end()) {
      selected_.erase(found);
      --undelivered_;
      if (selected_.empty()) next_ = resume_;
    } else if (sequence >= resume_ && filter_.Matches(subject)) {
      --undelivered_;
    }
  } else if (sequence >= next_ && filter_.Matches(subject)) {
    --undelivered_;
  }
  const auto pending = state_.pending().find(sequence);
  if (pending == state_.pending().end()) return state_.Forget(sequence);
  Terminate(sequence, pending->second.delivery, state_.Redeliveries(sequence) + 1,
            "Unacknowledged message was deleted");
}

void Consumer::OnPurged(uint64_t first) {
  const size_t pending = state_.pending().size();
  next_ = std::max(next_, first);
  ForgetRemoved(first);
  state_.ForgetBelow(first);
  Recount();
  Change();
  if (state_.pending().size() < pending) WantDelivery();  // it may have been at max_ack_pending
}

// Messages that have left the stream need no acknowledgement.
void Consumer::ForgetRemoved(uint64_t from) {
  std::vector<uint64_t> gone;
  const auto check = [&](uint64_t sequence) {
    if (sequence >= from && !stream_.log().Has(sequence)) gone.push_back(sequence);
  };
  for (const auto& [sequence, pending] : state_.pending()) check(sequence);
  for (const auto& [sequence, times] : state_.redeliveries()) check(sequence);
  for (const uint64_t sequence : gone) state_.Ack(sequence);
}

// Finds what is left to deliver after the stream or the filters have changed.
void Consumer::Recount() {
  const store::MessageLog& log = stream_.log();
  std::erase_if(selected_, [&](uint64_t sequence) {
    const store::Subject* const subject = log.SubjectOf(sequence);
    return subject == nullptr || !filter_.Matches(*subject);
  });
  if (selected_.empty()) next_ = std::max(next_, resume_);
  undelivered_ = selected_.size() + log.Count(filter_, selected_.empty() ? next_ : resume_);
}

// Source: reference needAck.
bool Consumer::Needs(uint64_t sequence, std::string_view subject) const {
  if (!filter_.Matches(subject)) return false;
  if (sequence > state_.floor().stream && (config_.ack_policy != AckPolicy::kExplicit ||
                                           sequence >= next_ || state_.IsPending(sequence))) {
    return true;
  }
  return state_.WasRedelivered(sequence);
}

void Consumer::Pass(uint64_t up_to) {
  const store::MessageLog& log = stream_.log();
  for (uint64_t at = log.Next(filter_, next_); at != 0 && at <= up_to;
       at = log.Next(filter_, next_)) {
    --undelivered_;
    next_ = at + 1;
    state_.Deliver(at, context_.now(), false);
    delivered_at_ns_ = acked_at_ns_ = context_.now();
    Change();
    stream_.OnAcknowledged(at);
  }
}

void Consumer::CheckInterest() {
  if (!config_.is_push()) return;
  const std::string& group = config_.deliver_group;
  const bool wanted =
      context_.host.IsWanted(stream_.account_id(), config_.deliver_subject,
                             group.empty() ? Audience::kPlain : Audience::kGroup, group);
  if (std::exchange(bound_, wanted) == wanted) return;
  if (wanted) {
    idle_timer_.Disarm();
    WantDelivery();
  } else {
    Touch();
    ArmIdleTimer();
  }
}

// Delivery
// -----------------------------------------------------------------------------------------

bool Consumer::FindAgain(Candidate& next) {
  while (state_.has_again()) {
    const uint64_t sequence = state_.next_again();
    next.deliveries = state_.Redeliveries(sequence) + 2;
    if (config_.max_deliver > 0 && next.deliveries > static_cast<uint64_t>(config_.max_deliver)) {
      state_.CountAgain(sequence);
      state_.GiveUp(sequence);
      TellGivenUp(sequence, next.deliveries - 1);
      continue;
    }
    if (stream_.log().Read(sequence, next.message)) {
      next.again = true;
      return true;
    }
    if (stream_.log().Has(sequence) && !stream_.DropDamaged(sequence)) break;
    state_.Ack(sequence);
  }
  return false;
}

Consumer::Found Consumer::FindNext(Candidate& next) {
  if (FindAgain(next)) return Found::kMessage;
  if (config_.max_ack_pending > 0 &&
      state_.pending().size() >= static_cast<size_t>(config_.max_ack_pending)) {
    return Found::kTooManyPending;
  }
  next = {};
  const store::MessageLog& log = stream_.log();
  while (!selected_.empty()) {
    if (stream_.IsHidden(selected_.back())) return Found::kNothing;
    if (log.Read(selected_.back(), next.message)) return Found::kMessage;
    if (!stream_.DropDamaged(selected_.back())) return Found::kNothing;
  }
  while (undelivered_ > 0) {
    const uint64_t sequence = log.Next(filter_, next_);
    if (stream_.IsHidden(sequence)) break;
    if (log.Read(sequence, next.message)) return Found::kMessage;
    if (!stream_.DropDamaged(sequence)) break;
  }
  return Found::kNothing;
}

bool Consumer::Deliver(size_t messages_max) {
  Found found = Found::kNothing;
  for (size_t sent = 0; sent < messages_max; ++sent) {
    if (paused() || (config_.is_push() ? !bound_ || flow_.stalls() || pace_timer_.armed()
                                       : requests_.empty())) {
      break;
    }
    if (context_.host.IsCongested()) return true;
    Candidate next;
    found = FindNext(next);
    if (found != Found::kMessage || !Send(next)) break;
    if (sent + 1 == messages_max) return true;
  }
  AfterDelivery(found != Found::kTooManyPending);
  return false;
}

// How long the message has to wait, by the rate limit and by the times of the replayed ones.
int64_t Consumer::Wait(const Candidate& next, int64_t bytes) {
  const int64_t now = context_.now();
  if (held_until_ns_ > now) return held_until_ns_ - now;
  const auto sequence = static_cast<int64_t>(next.message.sequence);
  if (paced_ == sequence) return 0;  // it has waited
  int64_t wait = rate_.Take(bytes, now);
  if (next.message.sequence <= replay_end_ && replay_last_ns_ != 0) {
    const int64_t apart = next.message.time_ns - replay_last_ns_;
    if (apart > kMillisecondNs) wait = std::max(wait, apart);
  }
  paced_ = sequence;
  held_until_ns_ = now + wait;
  return wait;
}

bool Consumer::Send(const Candidate& next) {
  const store::StoredMessage& message = next.message;
  const uint64_t left = undelivered_ - (next.again ? 0 : 1);
  const std::string ack = "$JS.ACK." + stream_.name() + "." + name_ + "." +
                          std::to_string(next.deliveries) + "." + std::to_string(message.sequence) +
                          "." + std::to_string(state_.delivered().consumer + 1) + "." +
                          std::to_string(message.time_ns) + "." + std::to_string(left);
  std::string headers;
  std::string_view shown_headers = message.headers;
  std::string_view body = message.body;
  if (config_.headers_only) {
    headers = message.headers;
    AddHeader(headers, "Nats-Msg-Size", message.body.size());
    shown_headers = headers;
    body = {};
  }
  const auto bytes = static_cast<int64_t>(message.subject.size() + ack.size() +
                                          shown_headers.size() + body.size());
  std::string subject = config_.deliver_subject;
  std::string completed;  // what the request is told behind its last message
  if (config_.is_push()) {
    if (const int64_t wait = Wait(next, bytes); wait > 0) {
      context_.ArmAt(pace_timer_, context_.now() + wait);
      return false;
    }
  } else {
    PullRequest* const request = NextRequest(bytes);
    if (request == nullptr) return false;
    subject = request->reply;
    if (config_.priority_policy == PriorityPolicy::kPinnedClient) {
      if (headers.empty()) headers = message.headers;
      AddHeader(headers, "Nats-Pin-Id", pin_);
      shown_headers = headers;
    }
    if (request->heartbeat_ns > 0) {
      request->next_heartbeat_ns = context_.now() + request->heartbeat_ns;
    }
    if (request->messages <= 1 && request->bytes > 0) {
      PullRequest last = *request;
      --last.messages;
      completed = "NATS/1.0 409 Batch Completed\r\n" + last.Rest() + "\r\n";
    }
    requests_.Serve();
  }

  const uint64_t sequence = message.sequence;
  const int64_t now = context_.now();
  const bool awaits_ack = config_.ack_policy != AckPolicy::kNone;
  if (next.again) {
    state_.NotAgain(sequence);
    state_.CountAgain(sequence);
  } else {
    --undelivered_;
    if (selected_.empty()) {
      next_ = sequence + 1;
    } else {
      selected_.pop_back();
      next_ = selected_.empty() ? resume_ : sequence + 1;
    }
  }
  state_.Deliver(sequence, now, awaits_ack);
  delivered_at_ns_ = now;
  Change();
  replay_last_ns_ = message.time_ns;
  Touch();
  if (awaits_ack && config_.ack_wait_ns > 0) AwaitAcks(now + AckWaitOf(sequence));

  const bool delivered = context_.host.Publish({.account = stream_.account_id(),
                                                .subject = subject,
                                                .shown_subject = message.subject,
                                                .reply = ack,
                                                .headers = shown_headers,
                                                .body = body});
  if (!completed.empty()) context_.Send(stream_.account_id(), subject, completed, {});
  if (config_.is_push()) {
    next_heartbeat_ns_ = now + config_.heartbeat_ns;
    const bool flow_acks = config_.ack_policy == AckPolicy::kFlowControl &&
                           state_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
    if (flow_.Sent(bytes, flow_acks)) AskForFlow();
    if (!delivered) CheckInterest();
  }
  if (!awaits_ack) stream_.OnAcknowledged(sequence);
  return true;
}

// Whoever waits is told what has become of his request.
void Consumer::AfterDelivery(bool at_end) {
  if (!config_.is_push()) CheckRequests(at_end);
}

void Consumer::SendStatus(std::string_view subject, std::string_view status) {
  context_.Send(stream_.account_id(), subject, StatusBlock(status), {});
}

void Consumer::SendStatusWithRest(const PullRequest& request, std::string_view status) {
  const std::string headers = "NATS/1.0 " + std::string(status) + "\r\n" + request.Rest() + "\r\n";
  context_.Send(stream_.account_id(), request.reply, headers, {});
}

void Consumer::SendHeartbeat(std::string_view subject) {
  std::string headers = StatusBlock("100 Idle Heartbeat");
  AddHeader(headers, "Nats-Last-Consumer", state_.delivered().consumer);
  AddHeader(headers, "Nats-Last-Stream", state_.delivered().stream);
  if (!flow_.request().empty()) AddHeader(headers, "Nats-Consumer-Stalled", flow_.request());
  context_.Send(stream_.account_id(), subject, headers, {});
}

// Push
// ---------------------------------------------------------------------------------------------

void Consumer::AskForFlow() {
  flow_.Ask("$JS.FC." + stream_.name() + "." + name_ + "." + context_.NewId().substr(0, 4));
  const std::string headers = StatusBlock("100 FlowControl Request");
  context_.outbox.Send({.account = stream_.account_id(),
                        .subject = config_.deliver_subject,
                        .reply = flow_.request(),
                        .headers = headers});
}

void Consumer::OnFlow(const Incoming& message) {
  if (!flow_.Answer(message.subject)) return;
  Change();
  WantDelivery();
  if (config_.ack_policy != AckPolicy::kFlowControl) return;
  const auto stream = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Stream"));
  const auto consumer = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Consumer"));
  if (!stream || *stream <= 0) return;
  Acknowledge(static_cast<uint64_t>(*stream),
              static_cast<uint64_t>(std::max<int64_t>(consumer.value_or(0), 0)), 1);
}

void Consumer::OnHeartbeatTimer() {
  const int64_t now = context_.now();
  if (next_heartbeat_ns_ <= now) {
    if (bound_) {
      SendHeartbeat(config_.deliver_subject);
      if (config_.ack_policy == AckPolicy::kFlowControl && !state_.pending().empty() &&
          flow_.request().empty()) {
        AskForFlow();
      }
      context_.host.WantWork();
    }
    next_heartbeat_ns_ = now + config_.heartbeat_ns;
  }
  context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
}

void Consumer::OnPaceTimer() { WantDelivery(); }

// Pull
// ---------------------------------------------------------------------------------------------

void Consumer::OnNext(const Incoming& message) {
  if (message.reply.empty()) return;
  if (config_.is_push()) return SendStatus(message.reply, "409 Consumer is push based");
  if (!HasApiLevel(message.headers)) return SendStatus(message.reply, "412 Required Api Level");
  AddRequest(message.reply, message.body);
}

bool Consumer::Refuses(const PullRequest& request, std::string& status) {
  const auto refuse = [&](std::string why) {
    status = std::move(why);
    return true;
  };
  if (config_.max_batch > 0 && request.messages > config_.max_batch) {
    return refuse("409 Exceeded MaxRequestBatch of " + std::to_string(config_.max_batch));
  }
  if (config_.max_expires_ns > 0 && request.expires_ns != 0 &&
      request.expires_ns > context_.now() + config_.max_expires_ns) {
    return refuse("409 Exceeded MaxRequestExpires of " +
                  base::GoDuration(std::chrono::nanoseconds(config_.max_expires_ns)));
  }
  if (config_.max_request_bytes > 0 && request.bytes > config_.max_request_bytes) {
    return refuse("409 Exceeded MaxRequestMaxBytes of " +
                  std::to_string(config_.max_request_bytes));
  }
  if (!request.is_object) return false;
  const PriorityPolicy policy = config_.priority_policy;
  const std::string bad = "400 Bad Request - ";
  if ((request.min_pending != 0 || request.min_ack_pending != 0) &&
      policy != PriorityPolicy::kOverflow) {
    return refuse(bad + "Not a Overflow Priority consumer");
  }
  if (!request.pin.empty() && policy != PriorityPolicy::kPinnedClient) {
    return refuse(bad + "Not a Pinned Client Priority consumer");
  }
  if (request.priority < 0 || request.priority > 9) {
    return refuse(bad + "Priority must be between 0 and 9");
  }
  if (policy == PriorityPolicy::kNone) return false;
  if (request.group.empty()) return refuse(bad + "Priority Group missing");
  const std::vector<std::string>& groups = config_.priority_groups;
  if (std::find(groups.begin(), groups.end(), request.group) == groups.end()) {
    return refuse(bad + "Invalid Priority Group");
  }
  if (!pin_.empty() && !request.pin.empty() && request.pin != pin_) {
    return refuse("423 Nats-Pin-Id mismatch");
  }
  return false;
}

void Consumer::AddRequest(std::string_view reply, std::string_view text) {
  if (config_.is_push()) return SendStatus(reply, "409 Consumer is push based");
  PullRequest request{.reply = std::string(reply)};
  if (const std::string wrong = ReadPullRequest(text, context_.now(), request); !wrong.empty()) {
    return SendStatus(reply, "400 Bad Request - " + wrong);
  }
  std::string status;
  if (Refuses(request, status)) return SendStatus(reply, status);
  if (!pin_.empty() && request.pin == pin_) {
    context_.ArmAt(pin_timer_, context_.now() + config_.priority_timeout_ns);
  }
  Touch();
  if (requests_.full()) CheckRequests(false);
  if (request.no_wait) {
    const uint64_t there = undelivered_ + state_.again();
    if (there == 0 && request.expires_ns == 0) return SendStatus(reply, "404 No Messages");
    if (there > 0) {
      CheckRequests(false);
      int64_t wanted = 0;
      // The list has no other way to look at all of it.
      requests_.RemoveIf([&](const PullRequest& other) {
        wanted += other.messages;
        return false;
      });
      if (static_cast<int64_t>(there) < wanted) return SendStatus(reply, "408 Requests Pending");
    }
  }
  if (requests_.full()) {
    // Whoever waits for heartbeats notices by himself, and does not ask again at once.
    if (request.heartbeat_ns == 0) SendStatus(reply, "409 Exceeded MaxWaiting");
    return;
  }
  requests_.Add(std::move(request));
  WantDelivery();
}

// Whether the first request may have messages of a pinned client.
bool Consumer::ServesPin(PullRequest& request, bool& cycles, bool& assigned) {
  if (config_.priority_policy != PriorityPolicy::kPinnedClient) return true;
  if (pin_.empty() && request.pin.empty()) {
    Pin(request);
    assigned = true;
    return true;
  }
  if (!pin_.empty() && request.pin == pin_) return true;
  if (request.pin.empty()) {
    cycles = true;
    return false;
  }
  SendStatusWithRest(request, "423 Nats-Wrong-Pin-Id");
  requests_.Pop();
  return false;
}

// The request that gets the next message, which has so many bytes. Source: reference nextWaiting.
PullRequest* Consumer::NextRequest(int64_t bytes) {
  size_t cycled = 0;
  while (!requests_.empty() && cycled < requests_.size()) {
    PullRequest& request = requests_.front();
    if (request.expires_ns != 0 && request.expires_ns <= context_.now()) {
      SendStatusWithRest(request, "408 Request Timeout");
      requests_.Pop();
      continue;
    }
    bool cycles = false;
    bool assigned = false;
    if (!ServesPin(request, cycles, assigned)) {
      if (cycles) {
        requests_.Cycle();
        ++cycled;
      }
      continue;
    }
    const bool has_minimum = request.min_pending > 0 || request.min_ack_pending > 0;
    const auto undelivered = static_cast<int64_t>(undelivered_);
    const auto pending = static_cast<int64_t>(state_.pending().size());
    if (config_.priority_policy == PriorityPolicy::kOverflow && has_minimum &&
        !(request.min_pending > 0 && request.min_pending <= undelivered) &&
        !(request.min_ack_pending > 0 && request.min_ack_pending <= pending)) {
      requests_.Cycle();
      ++cycled;
      continue;
    }
    if (request.bytes > 0) {
      if (bytes > request.bytes) {
        SendStatusWithRest(request, "409 Message Size Exceeds MaxBytes");
        if (assigned) ForgetPin();
        requests_.Pop();
        continue;
      }
      request.bytes -= bytes;
      if (request.bytes == 0) request.messages = 1;
    }
    if (context_.host.IsWanted(stream_.account_id(), request.reply, Audience::kAnybody, {})) {
      return &request;
    }
    requests_.Pop();
  }
  return nullptr;
}

// Source: reference processWaiting.
void Consumer::CheckRequests(bool at_end) {
  const int64_t now = context_.now();
  int64_t due = std::numeric_limits<int64_t>::max();
  requests_.RemoveIf([&](PullRequest& request) {
    const bool expired = request.expires_ns != 0 && request.expires_ns <= now;
    if (expired) {
      SendStatusWithRest(request, "408 Request Timeout");
      return true;
    }
    if (at_end && request.no_wait && (request.expires_ns == 0 || request.delivered > 0)) {
      SendStatus(request.reply, "404 No Messages");
      return true;
    }
    if (!context_.host.IsWanted(stream_.account_id(), request.reply, Audience::kAnybody, {})) {
      return true;
    }
    if (request.next_heartbeat_ns != 0) {
      if (request.next_heartbeat_ns <= now) {
        SendHeartbeat(request.reply);
        request.next_heartbeat_ns = now + request.heartbeat_ns;
      }
      due = std::min(due, request.next_heartbeat_ns);
    }
    if (request.expires_ns != 0) due = std::min(due, request.expires_ns);
    return false;
  });
  if (due == std::numeric_limits<int64_t>::max()) return request_timer_.Disarm();
  context_.ArmAt(request_timer_, due);
}

void Consumer::OnRequestTimer() {
  CheckRequests(true);
  context_.host.WantWork();
}

void Consumer::Pin(PullRequest& request) {
  pin_ = request.pin = context_.NewId();
  pinned_at_ns_ = context_.now();
  context_.ArmAt(pin_timer_, pinned_at_ns_ + config_.priority_timeout_ns);
  Tell("PINNED", "consumer_group_pinned", [&](json::Writer& json) {
    json.Member("account", std::string_view(stream_.account().name()));
    json.Member("group", std::string_view(request.group));
    json.Member("pinned_id", std::string_view(pin_));
  });
}

void Consumer::ForgetPin() {
  pin_.clear();
  pinned_at_ns_ = 0;
  pin_timer_.Disarm();
}

void Consumer::OnPinTimer() { Unpin({}); }

void Consumer::Unpin(std::string_view group) {
  if (!pin_.empty()) {
    ForgetPin();
    const std::string& own = config_.priority_groups.front();
    Tell("UNPINNED", "consumer_group_unpinned", [&](json::Writer& json) {
      json.Member("account", std::string_view(stream_.account().name()));
      json.Member("group", group.empty() ? std::string_view(own) : group);
      json.Member("reason", group.empty() ? "timeout" : "admin");
    });
  }
  WantDelivery();
}

// Acknowledgements
// ---------------------------------------------------------------------------------

void Consumer::OnAck(const Incoming& message) {
  const AckSubject ack = ReadAckSubject(message.subject);
  if (ack.stream_sequence == 0) return;
  const std::string_view text = message.body;
  bool answers = true;
  Change(!message.reply.empty());
  if (text.empty() || text == "+ACK" || text == "+OK") {
    answers = Acknowledge(ack.stream_sequence, ack.consumer_sequence, ack.deliveries);
  } else if (text.starts_with("+NXT")) {
    Acknowledge(ack.stream_sequence, ack.consumer_sequence, ack.deliveries);
    if (!message.reply.empty()) AddRequest(message.reply, text.substr(4));
    answers = false;
  } else if (text.starts_with("-NAK")) {
    Reject(ack.stream_sequence, ack.consumer_sequence, ack.deliveries, text.substr(4));
  } else if (text == "+WPI") {
    state_.Postpone(ack.stream_sequence, context_.now());
  } else if (text.starts_with("+TERM")) {
    answers = ack.stream_sequence < next_;
    if (answers) {
      Terminate(ack.stream_sequence, ack.consumer_sequence, ack.deliveries,
                base::Trim(text.substr(5)));
    }
  }
  if (answers && !message.reply.empty()) {
    context_.Send(stream_.account_id(), message.reply, {}, {});
  }
}

// False for messages that were not delivered yet.
bool Consumer::Acknowledge(uint64_t sequence, uint64_t delivery, uint64_t deliveries) {
  if (sequence >= next_ && !config_.flow_control) return false;
  const bool was_full = config_.max_ack_pending > 0 &&
                        state_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
  Touch();
  acked_at_ns_ = context_.now();
  std::vector<uint64_t> others;
  if (config_.ack_policy == AckPolicy::kExplicit) {
    if (state_.IsPending(sequence)) Sample(sequence, delivery, deliveries);
    state_.Ack(sequence);
  } else {
    bool changed = false;
    others = state_.AckAll(sequence, delivery, changed);
    if (!changed) return true;
  }
  stream_.OnAcknowledged(sequence);
  for (const uint64_t other : others) stream_.OnAcknowledged(other);
  if (was_full) WantDelivery();
  return true;
}

void Consumer::Sample(uint64_t sequence, uint64_t delivery, uint64_t deliveries) {
  std::string_view frequency = config_.sample_frequency;
  if (frequency.empty()) return;
  if (frequency.ends_with('%')) frequency.remove_suffix(1);
  const int64_t percent = base::ParseGoInt(frequency).value_or(0);
  if (percent <= 0 || (percent < 100 && context_.random.Below(100) >= percent)) return;
  const int64_t waited_ns = context_.now() - state_.pending().at(sequence).time_ns;
  Advise(context_, stream_.account_id(), "METRIC.CONSUMER.ACK." + stream_.name() + "." + name_,
         "metric.v1.consumer_ack", [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream_.name()));
           json.Member("consumer", std::string_view(name_));
           json.Member("consumer_seq", delivery);
           json.Member("stream_seq", sequence);
           json.Member("ack_time", waited_ns);
           json.Member("deliveries", deliveries);
         });
}

void Consumer::Reject(uint64_t sequence, uint64_t delivery, uint64_t deliveries,
                      std::string_view text) {
  if (delivery <= state_.floor().consumer || delivery > state_.delivered().consumer + 1 ||
      !state_.IsPending(sequence)) {
    return;
  }
  Tell("MSG_NAKED", "nak", [&](json::Writer& json) {
    json.Member("consumer_seq", delivery);
    json.Member("stream_seq", sequence);
    json.Member("deliveries", deliveries);
  });
  text = base::Trim(text);
  std::optional<int64_t> delay_ns;
  if (text.starts_with('{')) {
    NakOptions options;
    if (ReadFields(text, {.strict = false}, options).empty()) delay_ns = options.delay_ns;
  } else if (const auto duration = base::ParseGoDuration(text); !text.empty() && duration.ok()) {
    delay_ns = duration->count();
  }
  if (delay_ns) {
    state_.NotAgain(sequence);
    // As if it had been delivered so long ago that the rest of its time is the delay.
    state_.Postpone(sequence, context_.now() - config_.ack_wait_ns + *delay_ns);
    AwaitAcks(context_.now() + *delay_ns);
    return;
  }
  state_.Again(sequence);
  WantDelivery();
}

void Consumer::Terminate(uint64_t sequence, uint64_t delivery, uint64_t deliveries,
                         std::string_view reason) {
  Tell("MSG_TERMINATED", "terminated", [&](json::Writer& json) {
    json.Member("consumer_seq", delivery);
    json.Member("stream_seq", sequence);
    json.Member("deliveries", deliveries);
    json.OptionalMember("reason", reason);
  });
  const bool was_full = config_.max_ack_pending > 0 &&
                        state_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
  acked_at_ns_ = context_.now();
  if (config_.ack_policy == AckPolicy::kExplicit) {
    state_.Ack(sequence);
    stream_.OnAcknowledged(sequence);
  } else {
    bool changed = false;
    for (const uint64_t other : state_.AckAll(sequence, delivery, changed)) {
      stream_.OnAcknowledged(other);
    }
    if (changed) stream_.OnAcknowledged(sequence);
  }
  if (was_full) WantDelivery();
}

void Consumer::TellGivenUp(uint64_t sequence, uint64_t deliveries) {
  Tell("MAX_DELIVERIES", "max_deliver", [&](json::Writer& json) {
    json.Member("stream_seq", sequence);
    json.Member("deliveries", deliveries);
  });
}

int64_t Consumer::AckWaitOf(uint64_t sequence) const {
  if (config_.backoff_ns.empty()) return config_.ack_wait_ns;
  const size_t step =
      std::min<size_t>(state_.Redeliveries(sequence), config_.backoff_ns.size() - 1);
  return config_.backoff_ns[step];
}

void Consumer::AwaitAcks(int64_t due_ns) {
  if (ack_timer_.armed() && ack_due_ns_ <= due_ns) return;
  ack_due_ns_ = due_ns;
  context_.ArmAt(ack_timer_, due_ns + kMillisecondNs);
}

// Source: reference checkPending.
void Consumer::OnAckTimer() {
  const int64_t now = context_.now();
  std::vector<uint64_t> late;
  int64_t due = std::numeric_limits<int64_t>::max();
  for (const auto& [sequence, pending] : state_.pending()) {
    if (state_.IsAgain(sequence)) continue;
    const int64_t until = pending.time_ns + AckWaitOf(sequence);
    until <= now ? late.push_back(sequence) : static_cast<void>(due = std::min(due, until));
  }
  for (const uint64_t sequence : late) {
    const uint64_t deliveries = std::max<uint64_t>(state_.Redeliveries(sequence), 1);
    if (config_.max_deliver > 0 && deliveries >= static_cast<uint64_t>(config_.max_deliver)) {
      TellGivenUp(sequence, deliveries);
      state_.GiveUp(sequence);
      continue;
    }
    state_.Postpone(sequence, now);
    state_.Again(sequence);
    due = std::min(due, now + AckWaitOf(sequence));
  }
  if (!late.empty()) {
    Change();
    WantDelivery();
  }
  if (due != std::numeric_limits<int64_t>::max()) AwaitAcks(due);
}

// Its life
// -----------------------------------------------------------------------------------------

void Consumer::SetIdleLimit() {
  int64_t& threshold = config_.inactive_threshold_ns;
  const int64_t jitter_ns = (100 + context_.random.Below(900)) * kMillisecondNs;
  if (!is_durable() && threshold == 0) {
    threshold = 5 * kSecondNs;
    idle_limit_ns_ = threshold + jitter_ns;
  } else {
    idle_limit_ns_ = threshold == 0 || config_.is_push() ? threshold : threshold + jitter_ns;
  }
}

void Consumer::ArmIdleTimer() {
  if (idle_limit_ns_ == 0 || (config_.is_push() && bound_)) return idle_timer_.Disarm();
  context_.ArmAt(idle_timer_, last_active_ns_ + idle_limit_ns_);
}

// Source: reference deleteNotActive.
void Consumer::OnIdleTimer() {
  const int64_t now = context_.now();
  if (config_.is_push()) {
    CheckInterest();
    if (bound_) return;
    return stream_.Retire(*this);
  }
  if (last_active_ns_ + idle_limit_ns_ > now) return ArmIdleTimer();
  CheckRequests(true);
  int64_t until = requests_.empty() ? 0 : now + idle_limit_ns_;
  // Whoever has messages may be at work on them.
  for (const auto& [sequence, pending] : state_.pending()) {
    until = std::max(until, pending.time_ns + AckWaitOf(sequence) + idle_limit_ns_);
  }
  if (until > now) return context_.ArmAt(idle_timer_, until);
  stream_.Retire(*this);
}

void Consumer::Finish(std::string_view status, bool with_rest) {
  requests_.RemoveIf([&](const PullRequest& request) {
    with_rest ? SendStatusWithRest(request, status) : SendStatus(request.reply, status);
    return true;
  });
  if (with_rest) return;  // the server stops; the consumer stays
  if (checkpoint_) checkpoint_->Remove();
  checkpoint_.reset();
  Tell("DELETED", "consumer_action", [](json::Writer& json) { json.Member("action", "delete"); });
}

void Consumer::Update(ConsumerConfig config) {
  const bool new_filters = config.AllFilters() != config_.AllFilters();
  const bool new_subject = config.deliver_subject != config_.deliver_subject;
  config.pause_until = config_.pause_until;
  config_ = std::move(config);
  Change(true);
  if (paused()) TellPause();
  SetIdleLimit();
  if (new_filters) {
    filter_ = store::SubjectFilter(config_.AllFilters());
    Recount();
    stream_.OnInterestChanged();
  }
  if (new_subject) {
    for (const auto& [sequence, pending] : state_.pending()) state_.Again(sequence);
    bound_ = false;
  }
  CheckInterest();
  ArmIdleTimer();
  if (!state_.pending().empty()) AwaitAcks(context_.now() + 100 * kMillisecondNs);
  WantDelivery();
}

void Consumer::Pause(const std::string& until) {
  const int64_t before = pause_until_ns_;
  pause_until_ns_ = until.empty() ? 0 : ParseTime(until).value_or(0);
  config_.pause_until = paused() ? until : "";
  Change(true);
  if (pause_until_ns_ == before) return;
  if (paused()) context_.ArmAt(pace_timer_, pause_until_ns_);
  TellPause();
}

void Consumer::TellPause() {
  Tell("PAUSE", "consumer_pause", [&](json::Writer& json) {
    json.Member("paused", paused());
    json.Member("pause_until",
                std::string_view(pause_until_ns_ == 0 ? "0001-01-01T00:00:00Z"
                                                      : base::GoTime(pause_until_ns_)));
  });
}

std::optional<ApiError> Consumer::Reset(uint64_t sequence, uint64_t& next) {
  const auto refused = [](const char* why) {
    return ApiError{10204, std::string("invalid reset: ") + why};
  };
  if (sequence == 0) {
    sequence = state_.floor().stream + 1;
  } else if (config_.deliver_policy == DeliverPolicy::kByStartSequence) {
    if (sequence < config_.start_sequence) return refused("below start seq");
  } else if (config_.deliver_policy == DeliverPolicy::kByStartTime) {
    const int64_t start = ParseTime(config_.start_time).value_or(0);
    if (sequence < stream_.log().FromTime(start)) return refused("below start time");
  } else if (config_.deliver_policy != DeliverPolicy::kAll) {
    return refused("not allowed");
  }
  Change(true);
  next = next_ = sequence;
  selected_.clear();
  resume_ = 0;
  state_.Start(sequence - 1);
  delivered_at_ns_ = acked_at_ns_ = 0;
  Recount();
  stream_.OnInterestChanged();
  WantDelivery();
  return std::nullopt;
}

void Consumer::OnReset(const Incoming& message) {
  if (message.reply.empty()) return;
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("type", "io.nats.jetstream.api.v1.consumer_reset_response");
  std::optional<ApiError> error;
  ResetBody request;
  uint64_t next = 0;
  if (!HasApiLevel(message.headers)) {
    error = ApiError{10185, "JetStream minimum api level required", 412};
  } else if (std::string wrong =
                 message.body.empty() ? "" : ReadFields(message.body, {.strict = false}, request);
             !wrong.empty()) {
    error = InvalidJson(wrong);
  } else {
    error = Reset(request.sequence, next);
  }
  if (error) {
    WriteError(*error, json);
  } else {
    WriteInfo(json);
  }
  json.Member("reset_seq", next);
  json.EndObject();
  context_.Send(stream_.account_id(), message.reply, {}, body);
}

void Consumer::WriteBackup(json::Writer& json) const {
  ConsumerConfig config = config_;
  config.name = name_;
  json.BeginObject();
  json.Key("config");
  WriteFields(config, json);
  json.Key("state");
  json.BeginObject();
  WritePair("delivered", state_.delivered(), 0, json);
  WritePair("ack_floor", state_.floor(), 0, json);
  if (!state_.pending().empty()) {
    json.Key("pending");
    json.BeginObject();
    for (const auto& [sequence, pending] : state_.pending()) {
      json.Key(std::to_string(sequence));
      json.BeginObject();
      json.Member("Sequence", pending.delivery);
      json.Member("Timestamp", pending.time_ns);
      json.EndObject();
    }
    json.EndObject();
  }
  if (!state_.redeliveries().empty()) {
    json.Key("redelivered");
    json.BeginObject();
    for (const auto& [sequence, times] : state_.redeliveries()) {
      json.Member(std::to_string(sequence), times);
    }
    json.EndObject();
  }
  json.EndObject();
  json.EndObject();
}

void Consumer::WriteInfo(json::Writer& json) {
  if (!config_.is_push()) CheckRequests(false);
  CheckInterest();
  ConsumerConfig shown = config_;
  shown.metadata = ShownMetadata(std::move(shown.metadata));
  if (!shown.durable.empty()) shown.name = shown.durable;
  json.Member("stream_name", std::string_view(stream_.name()));
  json.Member("name", std::string_view(name_));
  json.Member("created", std::string_view(base::GoTime(created_ns_)));
  json.Key("config");
  WriteFields(shown, json);
  WritePair("delivered", state_.delivered(), delivered_at_ns_, json);
  WritePair("ack_floor", state_.floor(), acked_at_ns_, json);
  json.Member("num_ack_pending", state_.pending().size());
  json.Member("num_redelivered", config_.max_deliver == 1 ? 0 : state_.redelivered());
  json.Member("num_waiting", config_.is_push() ? 0 : requests_.size());
  json.Member("num_pending", undelivered_);
  json.OptionalMember("push_bound", config_.is_push() && bound_);
  if (paused()) {
    json.Member("paused", true);
    json.Member("pause_remaining", pause_until_ns_ - context_.now());
  }
  if (!config_.priority_groups.empty()) {
    json.Key("priority_groups");
    json.BeginArray();
    json.BeginObject();
    json.Member("group", std::string_view(config_.priority_groups.front()));
    json.OptionalMember("pinned_client_id", pin_);
    json.Member("pinned_ts", std::string_view(pinned_at_ns_ == 0 ? "0001-01-01T00:00:00Z"
                                                                 : base::GoTime(pinned_at_ns_)));
    json.EndObject();
    json.EndArray();
  }
  json.Member("ts", std::string_view(base::GoTime(context_.now())));
}

}  // namespace martlet::jetstream
