#include "jetstream/sources/source_feed.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "auth/nkey.h"
#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/shared/notes.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

constexpr int64_t kRetryNs = 2 * kSecondNs;

// A request acknowledges the copies before its position, which the origin may then remove.
void SendAfterCommit(Context& context, note::Fetch fetch) {
  context.outbox.Defer([&engine = context.engine, fetch = std::move(fetch)]() mutable {
    engine.registry->Send(engine, std::move(fetch));
  });
}

std::vector<std::string> FiltersOf(const StreamSource& source) {
  if (source.transforms.empty()) return {source.filter};
  std::vector<std::string> filters;
  filters.reserve(source.transforms.size());
  for (const SubjectMapping& mapping : source.transforms) filters.push_back(mapping.source);
  return filters;
}

// What a publisher wanted to be checked was checked in the origin.
std::string WithoutConditions(std::string_view headers) {
  if (headers.empty()) return {};
  return WithoutHeaders(WithoutHeaders(headers, "Nats-Expected-"), "Nats-Batch-");
}

}  // namespace

std::string SourceConsumerName(const Stream& target, std::string_view of_one) {
  std::string text = target.name() + " " + target.account().name();
  const std::string& domain = target.context().settings.options.domain;
  if (!domain.empty()) text += " " + domain;
  text = auth::ShortHash(text);
  if (!of_one.empty()) text.append(" ").append(of_one);
  std::string name =
      target.config().mirror ? "JS_MIRROR_" + text : "JS_SRC_" + auth::ShortHash(text);
  // A move changes no name, or a work queue would keep its messages for the former one.
  for (const FormerHome& home : target.config().homes) {
    for (const std::string& former : home.consumers) {
      if (former.starts_with(name)) return former;
    }
  }
  return name;
}

SourceFeed::SourceFeed(Stream& target, const StreamSource& source, std::string consumer)
    : target_(target),
      context_(target.context()),
      source_(source),
      consumer_(std::move(consumer)),
      filter_(FiltersOf(source)) {
  for (const SubjectMapping& mapping : source.transforms) {
    std::optional<subject::Transform>& transform = transforms_.emplace_back();
    if (mapping.destination.empty()) continue;  // only a filter
    transform.emplace(mapping.source.empty() ? ">" : mapping.source, mapping.destination);
  }
  for (const FormerHome& home : target.config().homes)
    has_former_name_ |= std::ranges::count(home.consumers, consumer_) > 0;
  if (source_.consumer || IsExternal(context_.settings, source_))
    external_ = std::make_unique<ExternalOrigin>(*this, target);
}

std::string SourceFeed::ConsumerAtOrigin() const {
  if (!source_.external || source_.consumer) return {};
  return external_ == nullptr ? consumer_ : external_->KnownName();
}

void SourceFeed::FindRemoteOrigin() {
  const auto local = target_.account().listing().FindTaken(source_.name);
  if (source_.external || (local != nullptr && !local->is_hidden())) return;
  if (context_.engine.directory.names().OwnerOf({context_.account_name, source_.name}).empty())
    return context_.ArmAt(retry_timer_, context_.now() + kSecondNs);
  Stop();
  ++round_;
  origin_created_ns_ = 0;
  external_ = std::make_unique<ExternalOrigin>(*this, target_);
}

void SourceFeed::Fetch() {
  if (external_ == nullptr && context_.settings.shares_streams()) FindRemoteOrigin();
  if (external_ != nullptr) {
    external_->Continue();
    if (external_->has_batch()) target_.sources().WantStore(*this);
    return;
  }
  FetchRequest request = {.follower = target_.name(),
                          .feed = id_,
                          .consumer = consumer_,
                          .filter = filter_,
                          .start_sequence = source_.start_sequence,
                          .start_time = source_.start_time,
                          .origin_created_ns = origin_created_ns_,
                          .next = next_,
                          .lag = lag_,
                          .round = round_};
  if (context_.engine.registry->places_streams()) {
    // The note may be lost, and the origin may get another leader.
    context_.ArmAt(retry_timer_, context_.now() + kSecondNs);
    return SendAfterCommit(context_, {{context_.account_name, source_.name}, std::move(request)});
  }
  context_.engine.PostTo(context_.account_name, source_.name,
                         [request = std::move(request)](Strand& origin) mutable {
                           origin.followers().Add(std::move(request));
                         });
}

bool SourceFeed::SendEnd(const std::string& consumer) {
  if (!context_.engine.registry->places_streams()) return false;
  SendAfterCommit(context_,
                  {.origin = {context_.account_name, source_.name},
                   .request = {.follower = target_.name(), .feed = id_, .consumer = consumer},
                   .ends = true});
  return true;
}

void SourceFeed::Stop() {
  if (external_ != nullptr || SendEnd({})) return;
  context_.engine.PostTo(context_.account_name, source_.name,
                         [follower = target_.name(), id = id_](Strand& origin) {
                           origin.followers().Remove(follower, id, {});
                         });
}

void SourceFeed::Leave(const std::shared_ptr<size_t>& awaited) {
  if (external_ != nullptr) return external_->Leave();
  if (SendEnd(consumer_)) return;
  const StreamCatalog::Listed listed = target_.account().catalog().Find(source_.name);
  const bool waits = listed.config != nullptr && listed.config->retention != Retention::kLimits &&
                     source_.name != target_.name();
  if (waits) ++*awaited;
  context_.engine.PostTo(context_.account_name, source_.name,
                         [follower = target_.name(), id = id_, consumer = consumer_, awaited, waits,
                          shard = context_.engine.shard](Strand& origin) {
                           origin.followers().Remove(follower, id, consumer);
                           if (!waits) return;
                           origin.engine.Post(shard, [awaited](EngineContext& own) {
                             --*awaited;
                             own.awaiting.WakeAll();
                           });
                         });
}

bool SourceFeed::OnFetched(FetchReply reply) {
  // The news that the origin is deleted is the last that is heard of it.
  if (reply.origin_created_ns != 0 || (origin_created_ns_ != 0 && !reply.error))
    heard_ns_ = context_.now();
  if (reply.round != round_) return false;
  ++round_;
  retry_timer_.Disarm();
  entry_.Unlink();
  reply_ = std::move(reply);
  stored_bytes_ = 0;
  if (reply_.lag.counted_up_to != 0) lag_ = reply_.lag;
  return true;
}

void SourceFeed::Wait() {
  if (external_ != nullptr) external_->Detach();
  lag_ = {.messages = lag_.messages + reply_.messages};
  reply_ = {};
  context_.ArmAt(retry_timer_, context_.now() + kRetryNs);
}

void SourceFeed::OnRetry() {
  has_asked_again_ = true;
  target_.sources().WantFetch(*this);
}

bool SourceFeed::TakeExternal() {
  if (reply_.messages > 0) return true;
  ExternalOrigin::Batch batch = external_->Take();
  if (batch.start) next_ = BeginExternal(*batch.start);
  reply_.records = std::move(batch.records);
  reply_.messages = batch.messages;
  stored_bytes_ = 0;
  return next_ != 0;
}

void SourceFeed::Store() {
  if (external_ != nullptr && !TakeExternal()) return Wait();
  const bool has_messages = reply_.messages > 0;
  ApiError error = reply_.error;
  if (!error && reply_.origin_created_ns != origin_created_ns_) {
    origin_created_ns_ = reply_.origin_created_ns;
    goal_ = reply_.lag.counted_up_to;
    lag_ = {};
    if (origin_created_ns_ != 0) next_ = Begin(reply_);
  } else if (!error && !CopyAll(error)) {
    return target_.sources().WantStore(*this);
  }
  if (error && error.text != error_.text) {
    context_.host.Report(base::LogLevel::kWarning, "Error processing inbound messages of '" +
                                                       source_.name + "' for '" + target_.Label() +
                                                       "': " + error.text);
  }
  const bool has_failed = static_cast<bool>(error);
  // Each new consumer begins with a batch that may be empty, and proves nothing.
  if (external_ == nullptr || has_messages) error_ = std::move(error);
  if (has_failed) return Wait();
  reply_ = {};
  target_.sources().WantFetch(*this);
}

bool SourceFeed::CopyAll(ApiError& error) {
  for (; reply_.messages > 0; --reply_.messages) {
    const store::StoredMessage message =
        store::ReadRecord(std::string_view(reply_.records).substr(stored_bytes_));
    // A durable consumer begins with what it has not had acknowledged.
    const Copied copied = external_ != nullptr && message.sequence < next_
                              ? Copied::kDuplicate
                              : Copy(message, StoredSubject(message.subject), error);
    if (copied == Copied::kRefused) return true;
    if (copied == Copied::kLater) return false;
    context_.steps += StepsFor(message.body.size());
    stored_bytes_ += store::RecordBytes(message.subject, message.headers, message.body);
    next_ = std::max(next_, message.sequence + 1);
  }
  return true;
}

std::string SourceFeed::StoredSubject(std::string_view subject) const {
  for (const std::optional<subject::Transform>& transform : transforms_) {
    if (!transform) continue;
    if (auto mapped = transform->Apply(subject, context_.random)) return *std::move(mapped);
  }
  return std::string(subject);
}

void SourceFeed::WriteInfo(json::Writer& json) const {
  const bool is_external = external_ != nullptr;
  const StreamCatalog::Listed origin = target_.account().listing().Find(source_.name);
  const bool exists = is_external || origin.config != nullptr;
  const bool attached = is_external || (exists && origin.created_ns == origin_created_ns_);
  const int64_t heard_ns = is_external ? external_->heard_ns() : heard_ns_;
  int64_t silence = std::max<int64_t>(context_.now() - heard_ns, 1);
  // Without a cluster an idle origin sends no heartbeat each second, as it does in the reference.
  if (attached && !is_external && !context_.engine.registry->places_streams())
    silence = std::min(silence, kSecondNs);
  json.BeginObject();
  json.Member("name", std::string_view(source_.name));
  if (source_.external) {
    json.Key("external");
    WriteFields(*source_.external, json);
  }
  json.Member("lag", attached ? lag() : 0);
  json.OptionalMember("seq", position());
  json.Member("active", heard_ns != 0 ? silence : -1);
  ApiError error = !exists ? target_.account().CheckOnline(source_.name) : error_;
  if (!exists && !error) {
    error = StreamNotFound();
    // In a supercluster of nats-server the name is enough.
    if (const std::string& cluster = context_.settings.gateway_name;
        !cluster.empty() && !context_.settings.shares_streams()) {
      error.text += " in cluster " + cluster +
                    "; for a stream of another cluster, set external.api to $JS.<cluster>.API";
    }
  }
  if (is_external && external_->error()) error = external_->error();
  if (error) WriteError(error, json);
  json.OptionalMember("filter_subject", source_.filter);
  if (!source_.transforms.empty()) {
    json.Key("subject_transforms");
    json.BeginArray();
    for (const SubjectMapping& mapping : source_.transforms) WriteFields(mapping, json);
    json.EndArray();
  }
  json.EndObject();
}

// Mirror
// --------------------------------------------------------------------------------------------

uint64_t MirrorFeed::Begin(const FetchReply& origin) {
  const store::LogState& own = target().log().state();
  const bool is_new = own.messages == 0 && own.first_sequence == 0;
  const uint64_t next =
      is_new ? origin.first_wanted : std::max(own.last_sequence + 1, origin.first_sequence);
  target().SkipTo(next - 1, origin.last_time_ns);
  return next;
}

Resumption MirrorFeed::Resume() const {
  const store::LogState& own = target().log().state();
  return {.next = own.messages == 0 && own.first_sequence == 0 ? 0 : own.last_sequence + 1};
}

uint64_t MirrorFeed::BeginExternal(const ExternalOrigin::Start& start) {
  const store::LogState& own = target().log().state();
  if (start.requested > own.last_sequence + 1) return 0;  // it has been cut back since
  target().SkipTo(start.passed, own.last_time_ns);
  return target().log().state().last_sequence + 1;
}

Copied MirrorFeed::Copy(const store::StoredMessage& message, std::string_view subject,
                        ApiError& error) {
  return target().sources().Copy(message, subject, WithoutConditions(message.headers), error);
}

// Sources
// --------------------------------------------------------------------------------------------

uint64_t MergeFeed::Begin(const FetchReply& origin) {
  const std::string identity = StreamIdentity(origin.origin_created_ns);
  // Another stream of that name has other messages under the same sequences.
  if (track_.identity != identity) target().Apply(op::SourcePosition{key_, identity, {}});
  const uint64_t position = track_.position();
  return position == 0 ? origin.first_wanted : std::max(position + 1, origin.first_sequence);
}

Resumption MergeFeed::Resume() const {
  if (track_.position() == 0) return {};
  return {track_.position() + 1, track_.identity};
}

uint64_t MergeFeed::BeginExternal(const ExternalOrigin::Start& start) {
  if (!start.identity.empty() && start.identity != track_.identity) {
    // A position without an identity is from an origin that did not tell it yet.
    const bool keeps = track_.identity.empty() && !track_.places.empty();
    target().Apply(op::SourcePosition{key_, start.identity,
                                      keeps ? track_.places.back() : SourcePositions::Place()});
  }
  return start.requested > track_.position() + 1 ? 0 : track_.position() + 1;
}

Copied MergeFeed::Copy(const store::StoredMessage& message, std::string_view subject,
                       ApiError& error) {
  std::string headers = WithoutHeader(WithoutConditions(message.headers), "Nats-Stream-Source");
  AddHeader(headers, "Nats-Stream-Source",
            WriteSourceHeader(key_, message.sequence, message.subject, track_.identity));
  const Copied copied = target().sources().Copy(message, subject, std::move(headers), error);
  if (copied == Copied::kStored || copied == Copied::kDuplicate) {
    target().Apply(op::SourcePosition{key_,
                                      track_.identity,
                                      {target().log().state().last_sequence, message.sequence},
                                      copied == Copied::kDuplicate});
  }
  return copied;
}

}  // namespace martlet::jetstream
