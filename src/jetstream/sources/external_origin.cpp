#include "jetstream/sources/external_origin.h"

#include <algorithm>
#include <utility>

#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/sources/source_feed.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/stream.h"
#include "store/record.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kAskAgainMs = 1000;
constexpr uint64_t kAfterGapMs = 100;
constexpr uint64_t kCutOffMs = 3000;

}  // namespace

ExternalOrigin::ExternalOrigin(SourceFeed& feed, Stream& target)
    : feed_(feed),
      target_(target),
      context_(target.context()),
      source_(feed.source()),
      account_(target.account_id()) {}

ExternalOrigin::~ExternalOrigin() { Watch({}); }

void ExternalOrigin::Continue() {
  if (!taken_.flow_subject.empty()) {
    Send(taken_.flow_subject, {}, taken_.flow_headers, {});
    answered_flow_ = std::exchange(taken_.flow_subject, {});
  }
  if (!timer_.armed()) BeginRound();
}

ExternalOrigin::Batch ExternalOrigin::Take() {
  if (batches_.empty()) return {};
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  queued_bytes_ -= batch.records.size();
  queued_messages_ -= batch.messages;
  if (batch.start) is_recreated_ = false;
  taken_.flow_subject = std::move(batch.flow_subject);
  taken_.flow_headers = std::move(batch.flow_headers);
  return batch;
}

void ExternalOrigin::Detach() {
  timer_.Disarm();
  answers_.reset();
  deliveries_.reset();
  batches_.clear();
  taken_ = {};
  pending_ += std::exchange(queued_messages_, 0);
  queued_bytes_ = 0;
}

void ExternalOrigin::Leave() {
  Detach();
  if (CheckExternal(context_.settings, source_)) return;
  DeleteConsumer();
}

void ExternalOrigin::DeleteConsumer() {
  Send(source_.external.value_or(ExternalStream()).api_prefix + ".CONSUMER.DELETE." + source_.name +
           "." + (consumer_.empty() ? feed_.consumer() : consumer_),
       "$JSC.R." + context_.NewId(), {}, {});
}

// Asking ------------------------------------------------------------------------------------------

void ExternalOrigin::AskAnew(uint64_t delay_ms) {
  Detach();
  context_.timers.Arm(timer_, delay_ms);
}

// The subjects are the reference's, because permissions and imports are written for them.
void ExternalOrigin::BeginRound() {
  // An imported or restored stream has not passed this check.
  if (ApiError error = CheckExternal(context_.settings, source_)) return Fail(std::move(error));
  from_ = is_recreated_ ? Resumption() : feed_.Resume();
  requests_ = 0;
  reply_ = "$JSC.R." + context_.NewId();
  deliver_prefix_ =
      DeliverPrefixOf(source_, target_.config().mirror.has_value()) + context_.NewId();
  Listen(answers_, reply_, Handler::Bind<&ExternalOrigin::OnAnswer>(this));
  Ask();
}

// Each request has its own deliver subject, so the consumers that are not used find no subscriber
// and expire.
void ExternalOrigin::Ask() {
  if (is_cut_off_ && !CheckInterest()) return context_.timers.Arm(timer_, kCutOffMs);
  const std::string kind = target_.config().mirror ? "_nats.mirror." : "_nats.src.";
  ConsumerConfig config;
  config.sourcing = !is_old_;
  config.name = is_old_ ? feed_.consumer() + "_" + context_.NewId() : feed_.consumer();
  config.deliver_subject = deliver_prefix_ + std::to_string(++requests_);
  config.metadata = {{kind + "stream", target_.name()}, {kind + "acc", context_.account_name}};
  const std::string& domain = context_.settings.options.domain;
  if (!domain.empty()) config.metadata[kind + "domain"] = domain;
  const OriginRequest request = MakeConsumerRequest(source_, from_, std::move(config));
  Watch(request.subject);
  if (!CheckInterest()) return context_.timers.Arm(timer_, kCutOffMs);
  // It would count against the origin's limit until it expires.
  if (std::exchange(is_direct_, false)) DeleteConsumer();
  Send(request.subject, reply_, request.headers, request.body);
  context_.timers.Arm(timer_, kAskAgainMs);
}

void ExternalOrigin::Watch(std::string subject) {
  if (subject == watched_) return;
  subject::FilterTree<ExternalOrigin*>& origins = context_.engine.external_origins[account_];
  if (!watched_.empty()) origins.Remove(watched_, this);
  watched_ = std::move(subject);
  if (!watched_.empty()) origins.Add(watched_, this);
}

bool ExternalOrigin::CheckInterest() {
  is_cut_off_ = !context_.host.IsWanted(account_, watched_, Audience::kAnybodyOrStream, {});
  return !is_cut_off_;
}

// A new link brings much interest at once, and the origin must have this server's too.
void ExternalOrigin::OnInterestChanged() {
  constexpr uint64_t kSettleMs = 20;
  if (!interest_timer_.armed()) context_.timers.Arm(interest_timer_, kSettleMs);
}

// The consumer may have gone with its server, and silence would show that only seconds later.
void ExternalOrigin::OnInterestTimer() {
  const bool was_cut_off = is_cut_off_;
  if (!CheckInterest() || !was_cut_off || !timer_.armed()) return;
  silence_ms_ = kSilenceMs;
  Detach();
  BeginRound();
}

void ExternalOrigin::OnAnswer(const Incoming& message) {
  std::optional<OriginAnswer> answer = ReadConsumerAnswer(message.body);
  // A later request has moved a durable consumer to its own deliver subject.
  if (deliveries_ && (!answer || answer->error || answer->consumer != consumer_)) return;
  if (message.body.empty()) return;  // "no responders"
  if (answer && answer->error) return OnRefusal(std::move(answer->error));
  const std::string_view identity = HeaderOf(message.headers, kIdentityHeader);
  if (!answer || !answer->deliver_subject.starts_with(deliver_prefix_) || HasWhitespace(identity) ||
      identity.size() > kNameBytesMax) {
    return OnRefusal(SetupError("invalid consumer create response"));
  }
  is_old_ = !answer->is_sourcing;
  consumer_ = std::move(answer->consumer);
  is_direct_ = answer->is_direct && consumer_ != feed_.consumer();
  delivered_ = 0;
  last_sequence_ = answer->passed;
  pending_ = answer->pending;
  queued_flow_.clear();
  answered_flow_.clear();
  stalls_ = 0;
  OnProgress(Progress::kAnswer);
  Hear();
  longest_gap_ms_ = 0;
  Listen(deliveries_, answer->deliver_subject, Handler::Bind<&ExternalOrigin::OnDelivery>(this));
  batches_.emplace_back().start = Start{from_.next, answer->passed, std::string(identity)};
  target_.sources().WantStore(feed_);
  context_.timers.Arm(timer_, silence_ms_);
}

void ExternalOrigin::OnRefusal(ApiError error) {
  constexpr int kApiLevelError = 10185;
  constexpr int kJsonError = 10025;
  if (error.number == kOtherIdentityError && !is_recreated_) {
    is_recreated_ = true;
    context_.host.Report(base::LogLevel::kWarning, "JetStream source stream " +
                                                       base::GoQuote(source_.name) +
                                                       " for stream '" + target_.Label() +
                                                       "' was recreated, resetting source state");
    return AskAnew(kAfterGapMs);
  }
  const bool is_too_new =
      !is_old_ && (error.number == kApiLevelError || error.number == kJsonError);
  is_old_ = is_too_new;
  if (!is_too_new) Fail(std::move(error));
  AskAnew(is_too_new ? kAfterGapMs : kAskAgainMs);
}

void ExternalOrigin::OnTimer() {
  constexpr unsigned kRequestsBeforeError = 3;
  constexpr unsigned kRoundRequests = 30;
  constexpr uint64_t kSecondLookMs = 250;
  constexpr uint64_t kSilenceMaxMs = 30'000;
  if (!deliveries_) {
    if (answers_ && (is_cut_off_ || requests_ == kRequestsBeforeError)) {
      Fail(SetupError("no answer from " + source_.external.value_or(ExternalStream()).api_prefix));
    }
    return answers_ && requests_ < kRoundRequests ? Ask() : BeginRound();
  }
  const uint64_t silent_ms = context_.timers.now() - heard_ms_;
  if (silent_ms < silence_ms_) {
    // A busy origin sends no heartbeat, which would show that the link is fast.
    const uint64_t gap_ms = std::max(silent_ms, std::exchange(longest_gap_ms_, 0));
    silence_ms_ = std::clamp(gap_ms + gap_ms / 2, kSilenceMs, silence_ms_);
    return context_.timers.Arm(timer_, silence_ms_ - silent_ms);
  }
  // A turn runs its timers before its input, which may have waited for the disk.
  if (!std::exchange(is_silent_, true)) return context_.timers.Arm(timer_, kSecondLookMs);
  if (delivered_ == 0 && silence_ms_ > kSilenceMs) {
    Fail(SetupError("nothing arrives on " +
                    DeliverPrefixOf(source_, target_.config().mirror.has_value()) + "*"),
         Progress::kDelivery);
  }
  // On a slow link one message may take that long.
  silence_ms_ = std::min(2 * silence_ms_, kSilenceMaxMs);
  Detach();
  BeginRound();
}

// Attached ----------------------------------------------------------------------------------------

void ExternalOrigin::Hear() {
  longest_gap_ms_ = std::max(longest_gap_ms_, context_.timers.now() - heard_ms_);
  heard_ms_ = context_.timers.now();
  heard_ns_ = context_.now();
  is_silent_ = false;
}

ExternalOrigin::Batch& ExternalOrigin::OpenBatch() {
  constexpr size_t kMessagesMax = 1024;
  constexpr size_t kBytesMax = size_t{1} << 20U;
  if (batches_.empty() || !batches_.back().flow_subject.empty() ||
      batches_.back().messages == kMessagesMax || batches_.back().records.size() >= kBytesMax) {
    batches_.emplace_back();
  }
  target_.sources().WantStore(feed_);
  return batches_.back();
}

void ExternalOrigin::OnDelivery(const Incoming& message) {
  constexpr size_t kBatchesMax = 8192;
  if (queued_bytes_ > kQueuedBytesMax || batches_.size() > kBatchesMax) return AskAnew(kAskAgainMs);
  const std::optional<DeliveryFacts> facts = ReadDeliveryFacts(message.reply);
  if (!facts) return OnStatus(message);
  if (facts->consumer != consumer_) return;
  Hear();
  OnProgress(Progress::kDelivery);
  if (facts->delivery != delivered_ + 1 || facts->sequence <= last_sequence_)
    return AskAnew(kAfterGapMs);
  delivered_ = facts->delivery;
  last_sequence_ = facts->sequence;
  pending_ = facts->pending;
  Batch& batch = OpenBatch();
  const size_t before = batch.records.size();
  const std::string headers = WithoutStatus(message.headers);
  store::AppendRecord({facts->sequence, facts->time_ns, message.subject, headers, message.body},
                      std::nullopt, batch.records);
  ++batch.messages;
  ++queued_messages_;
  queued_bytes_ += batch.records.size() - before;
}

void ExternalOrigin::OnStatus(const Incoming& message) {
  constexpr unsigned kStallsMax = 3;
  if (!message.body.empty() || !message.headers.starts_with("NATS/1.0 ")) return;
  if (!message.headers.starts_with("NATS/1.0 100")) return AskAnew(kAfterGapMs);
  Hear();
  OnProgress(Progress::kDelivery);
  // A service import for the deliver subject replaces the reply.
  if (message.is_imported() || IsFlowSubjectOf(message.reply, source_.name, consumer_)) {
    // The origin asks anew only when it has the answer before.
    if (!answered_flow_.empty() && message.reply != answered_flow_) OnProgress(Progress::kFlow);
    return QueueFlow(message.reply);
  }
  if (!message.reply.empty()) return;
  silence_ms_ = kSilenceMs;
  const auto last = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Consumer"));
  if (last && static_cast<uint64_t>(*last) != delivered_) return AskAnew(kAfterGapMs);
  const std::string_view stalled = HeaderOf(message.headers, "Nats-Consumer-Stalled");
  if (stalled.empty()) {
    stalls_ = 0;
    pending_ = 0;
    logged_.clear();
    OnProgress(Progress::kFlow);
  } else if (!IsFlowSubjectOf(stalled, source_.name, consumer_)) {
    return;  // whoever can publish to the deliver subject chooses it
  } else if (stalled != answered_flow_) {
    stalls_ = 0;
    if (stalled != queued_flow_) QueueFlow(stalled);
  } else if (++stalls_ < kStallsMax) {
    QueueFlow(stalled);
  } else {
    // A new consumer has a new window, so the copy goes on, slowly.
    Fail(SetupError("flow control does not reach the origin: import the service $JS.FC.>"),
         Progress::kFlow);
    AskAnew(kAskAgainMs);
  }
}

void ExternalOrigin::QueueFlow(std::string_view subject) {
  Batch& batch = OpenBatch();
  batch.flow_subject = queued_flow_ = subject;
  AddHeader(batch.flow_headers, "Nats-Last-Consumer", delivered_);
  AddHeader(batch.flow_headers, "Nats-Last-Stream", last_sequence_);
}

// Both
// ---------------------------------------------------------------------------------------------

ApiError ExternalOrigin::SetupError(std::string text) const {
  return {target_.config().mirror ? 10029 : 10045, std::move(text), 500};
}

void ExternalOrigin::Fail(ApiError error, Progress until) {
  if (std::exchange(logged_, error.text) != error.text) {
    context_.host.Report(base::LogLevel::kWarning, "JetStream stream '" + target_.Label() +
                                                       "' cannot follow the external stream '" +
                                                       source_.name +
                                                       "': " + base::GoQuote(error.text));
  }
  error_ = std::move(error);
  error_until_ = until;
}

void ExternalOrigin::OnProgress(Progress progress) {
  if (error_ && progress >= error_until_) error_ = {};
}

void ExternalOrigin::Send(std::string_view subject, std::string_view reply,
                          std::string_view headers, std::string_view body) {
  context_.outbox.Send({.account = target_.account_id(),
                        .subject = subject,
                        .reply = reply,
                        .headers = headers,
                        .body = body,
                        .purpose = Purpose::kEvent,
                        .is_request = true});
}

void ExternalOrigin::Listen(std::optional<Inlet>& inlet, const std::string& subject,
                            Handler handler) {
  inlet.emplace(
      context_.engine, target_.account_id(), subject,
      EngineContext::Receiver{.handler = handler, .context = &context_, .is_client = true});
}

}  // namespace martlet::jetstream
