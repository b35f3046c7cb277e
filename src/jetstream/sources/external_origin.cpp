#include "jetstream/sources/external_origin.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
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
constexpr char kInvalidAnswer[] = "invalid consumer create response";

}  // namespace

ExternalOrigin::ExternalOrigin(SourceFeed& feed, Stream& target)
    : feed_(feed),
      target_(target),
      context_(target.context()),
      source_(feed.source()),
      account_(target.account_id()),
      api_(ApiPrefixOf(context_.settings, source_)) {}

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
  is_attached_ = false;
  batches_.clear();
  taken_ = {};
  pending_ += std::exchange(queued_messages_, 0);
  queued_bytes_ = 0;
}

void ExternalOrigin::Leave() {
  Detach();
  if (source_.consumer || CheckExternal(context_.settings, source_)) return;
  DeleteConsumer();
}

// Streams of two clusters may have the same name, account and domain. Other origins keep the plain
// name when a server gets gateways, because a work queue takes no second consumer.
std::string ExternalOrigin::OwnName() {
  // In one JetStream either stream may move.
  if (!source_.external || feed_.has_former_name()) return feed_.consumer();
  is_in_other_cluster_ = is_in_other_cluster_ || context_.interest.IsBehindGateway(account_, api_);
  if (!is_in_other_cluster_) return feed_.consumer();
  const std::vector<FormerHome>& homes = target_.config().homes;
  return feed_.consumer() + "-" +
         auth::ShortHash(homes.empty() ? context_.settings.gateway_name : homes.front().cluster);
}

void ExternalOrigin::DeleteConsumer() {
  Send(
      api_ + ".CONSUMER.DELETE." + source_.name + "." + (consumer_.empty() ? OwnName() : consumer_),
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
  if (ApiError error = CheckNamedConsumer(source_, target_.config().mirror.has_value()))
    return Fail(std::move(error));
  from_ = is_recreated_ || source_.consumer ? Resumption() : feed_.Resume();
  requests_ = 0;
  reply_ = "$JSC.R." + context_.NewId();
  deliver_prefix_ =
      DeliverPrefixOf(source_, target_.config().mirror.has_value()) + context_.NewId();
  Listen(answers_, reply_, Handler::Bind<&ExternalOrigin::OnAnswer>(this));
  if (source_.consumer && listens_first_) {
    Listen(deliveries_, source_.consumer->deliver_subject,
           Handler::Bind<&ExternalOrigin::OnDelivery>(this));
  }
  Ask();
}

// Each request has its own deliver subject, so the consumers that are not used find no subscriber
// and expire.
OriginRequest ExternalOrigin::NextRequest() {
  ++requests_;
  if (source_.consumer) return MakeResetRequest(api_, source_.name, source_.consumer->name);
  const std::string kind = target_.config().mirror ? "_nats.mirror." : "_nats.src.";
  ConsumerConfig config;
  config.sourcing = !is_old_;
  config.name = is_old_ ? feed_.consumer() + "_" + context_.NewId() : OwnName();
  config.deliver_subject = deliver_prefix_ + std::to_string(requests_);
  config.max_ack_pending = declines_ack_limit_ ? -1 : 0;
  config.inactive_threshold_ns = inherits_threshold_ ? 0 : 10 * kSecondNs;
  config.metadata = {{kind + "stream", target_.name()}, {kind + "acc", context_.account_name}};
  const std::string& domain = context_.settings.options.domain;
  if (!domain.empty()) config.metadata[kind + "domain"] = domain;
  return MakeConsumerRequest(source_, from_, std::move(config));
}

void ExternalOrigin::Ask() {
  if (is_cut_off_ && !CheckInterest()) return context_.timers.Arm(timer_, kCutOffMs);
  OriginRequest request = NextRequest();
  Watch(request.subject);
  if (!CheckInterest()) return context_.timers.Arm(timer_, kCutOffMs);
  // Another shard may have taken the gateway's interest just now.
  if (!is_in_other_cluster_ && OwnName() != feed_.consumer()) request = NextRequest();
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
  is_cut_off_ = !context_.interest.IsWanted(account_, watched_, Audience::kAnybodyOrStream, {});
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
  silence_ms_ = least_silence_ms_;
  Detach();
  BeginRound();
}

ApiError ExternalOrigin::CheckAnswer(const OriginAnswer& answer, std::string_view identity) const {
  if (answer.error) return answer.error;
  const bool is_ours = source_.consumer ? answer.consumer == source_.consumer->name
                                        : answer.deliver_subject.starts_with(deliver_prefix_);
  if (!is_ours || HasWhitespace(identity) || identity.size() > kNameBytesMax)
    return SetupError(kInvalidAnswer);
  if (!source_.consumer || answer.acks_by_flow) return {};
  const std::string needs = " consumer requires flow control ack policy";
  return target_.config().mirror ? ApiError{10214, "stream mirror" + needs}
                                 : ApiError{10217, "stream source" + needs};
}

void ExternalOrigin::OnAnswer(const Incoming& message) {
  std::optional<OriginAnswer> answer = ReadConsumerAnswer(message.body);
  // A later request has moved a durable consumer to its own deliver subject.
  if (is_attached_ && (!answer || answer->error || answer->consumer != consumer_)) return;
  if (message.body.empty()) return;  // "no responders"
  if (!answer) return OnRefusal(SetupError(kInvalidAnswer));
  const std::string_view identity = HeaderOf(message.headers, kIdentityHeader);
  if (ApiError error = CheckAnswer(*answer, identity)) return OnRefusal(std::move(error));
  is_attached_ = true;
  least_silence_ms_ = kSilenceMs * answer->heartbeat_ms / 1000;
  silence_ms_ = std::max(silence_ms_, least_silence_ms_);
  is_old_ = !answer->is_sourcing;
  consumer_ = std::move(answer->consumer);
  is_direct_ = !source_.consumer && answer->is_direct && consumer_ != OwnName();
  delivered_ = 0;
  last_sequence_ = answer->passed;
  pending_ = answer->pending;
  queued_flow_.clear();
  answered_flow_.clear();
  stalls_ = 0;
  OnProgress(Progress::kAnswer);
  Hear();
  longest_gap_ms_ = 0;
  if (!source_.consumer || !deliveries_) {
    // An import may have renamed the subject of a named consumer.
    Listen(deliveries_,
           source_.consumer ? source_.consumer->deliver_subject : answer->deliver_subject,
           Handler::Bind<&ExternalOrigin::OnDelivery>(this));
  }
  batches_.emplace_back().start = Start{from_.next, answer->passed, std::string(identity)};
  target_.sources().WantStore(feed_);
  context_.timers.Arm(timer_, silence_ms_);
}

bool ExternalOrigin::AdaptTo(const ApiError& refusal) {
  constexpr int kApiLevelError = 10185;
  constexpr int kJsonError = 10025;
  constexpr int kAckLimitError = 10082;
  constexpr int kThresholdError = 10153;
  const auto adapts = [&](int number, bool& flag) {
    return refusal.number == number && !std::exchange(flag, true);
  };
  if (adapts(kApiLevelError, is_old_) || adapts(kJsonError, is_old_) ||
      adapts(kAckLimitError, declines_ack_limit_) || adapts(kThresholdError, inherits_threshold_)) {
    return true;
  }
  is_old_ = declines_ack_limit_ = inherits_threshold_ = false;
  return false;
}

void ExternalOrigin::OnRefusal(ApiError error) {
  // A consumer that was named by mistake has other clients, and each reset disturbs them.
  constexpr uint64_t kResetAgainMs = 10'000;
  if (source_.consumer) {
    Fail(std::move(error));
    return AskAnew(kResetAgainMs);
  }
  if (error.number == kOtherIdentityError && !is_recreated_) {
    is_recreated_ = true;
    context_.host.Report(base::LogLevel::kWarning, "JetStream source stream " +
                                                       base::GoQuote(source_.name) +
                                                       " for stream '" + target_.Label() +
                                                       "' was recreated, resetting source state");
    return AskAnew(kAfterGapMs);
  }
  if (AdaptTo(error)) return AskAnew(kAfterGapMs);
  Fail(std::move(error));
  AskAnew(kAskAgainMs);
}

void ExternalOrigin::OnTimer() {
  constexpr unsigned kRequestsBeforeError = 3;
  constexpr unsigned kRoundRequests = 30;
  constexpr uint64_t kSecondLookMs = 250;
  constexpr uint64_t kSilenceMaxMs = 30'000;
  if (!is_attached_) {
    if (answers_ && (is_cut_off_ || requests_ == kRequestsBeforeError)) {
      Fail(SetupError("no answer from " + (source_.consumer ? watched_ : api_)));
    }
    return answers_ && requests_ < kRoundRequests ? Ask() : BeginRound();
  }
  const uint64_t silent_ms = context_.timers.now() - heard_ms_;
  if (silent_ms < silence_ms_) {
    // A busy origin sends no heartbeat, which would show that the link is fast.
    const uint64_t gap_ms = std::max(silent_ms, std::exchange(longest_gap_ms_, 0));
    silence_ms_ = std::clamp(gap_ms + gap_ms / 2, least_silence_ms_, silence_ms_);
    return context_.timers.Arm(timer_, silence_ms_ - silent_ms);
  }
  // A turn runs its timers before its input, which may have waited for the disk.
  if (!std::exchange(is_silent_, true)) return context_.timers.Arm(timer_, kSecondLookMs);
  if (delivered_ == 0 && silence_ms_ > least_silence_ms_) {
    Fail(SetupError("nothing arrives on " +
                    (source_.consumer
                         ? source_.consumer->deliver_subject
                         : DeliverPrefixOf(source_, target_.config().mirror.has_value()) + "*")),
         Progress::kDelivery);
  }
  // On a slow link one message may take that long.
  silence_ms_ = std::min(2 * silence_ms_, std::max(kSilenceMaxMs, 2 * least_silence_ms_));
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

// A named consumer with another subscriber does not wait for this one after its reset. But to
// subscribe first is no rule either: the deliveries of a nats-server can overtake its answer.
void ExternalOrigin::OnGap() {
  if (delivered_ == 0) listens_first_ = !listens_first_;
  AskAnew(kAfterGapMs);
}

void ExternalOrigin::OnDelivery(const Incoming& message) {
  constexpr size_t kBatchesMax = 8192;
  if (!is_attached_) return;
  if (queued_bytes_ > kQueuedBytesMax || batches_.size() > kBatchesMax) return AskAnew(kAskAgainMs);
  const std::optional<DeliveryFacts> facts = ReadDeliveryFacts(message.reply);
  if (!facts) return OnStatus(message);
  if (facts->consumer != consumer_) return;
  Hear();
  OnProgress(Progress::kDelivery);
  if (facts->delivery != delivered_ + 1 || facts->sequence <= last_sequence_) return OnGap();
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
  silence_ms_ = least_silence_ms_;
  const auto last = base::ParseGoInt(HeaderOf(message.headers, "Nats-Last-Consumer"));
  if (last && static_cast<uint64_t>(*last) != delivered_) return OnGap();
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
    Fail({10228, "flow control does not reach the origin: import the service $JS.FC.>", 500},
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
