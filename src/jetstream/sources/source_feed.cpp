#include "jetstream/sources/source_feed.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

constexpr int64_t kRetryNs = 2 * kSecondNs;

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
  if (target.config().mirror) return "JS_MIRROR_" + text;
  if (!of_one.empty()) text.append(" ").append(of_one);
  return "JS_SRC_" + auth::ShortHash(text);
}

SourceFeed::SourceFeed(Stream& target, const StreamSource& source, std::string consumer)
    : target_(target),
      context_(target.context()),
      source_(source),
      consumer_(std::move(consumer)),
      filter_(FiltersOf(source)) {
  for (const SubjectMapping& mapping : source.transforms) {
    std::optional<SubjectTransform>& transform = transforms_.emplace_back();
    if (mapping.destination.empty()) continue;  // only a filter
    transform.emplace(mapping.source.empty() ? ">" : mapping.source, mapping.destination);
  }
}

void SourceFeed::Wait() { context_.ArmAt(retry_timer_, context_.now() + kRetryNs); }

void SourceFeed::OnRetry() { target_.sources().Wake(); }

uint64_t SourceFeed::FirstWanted(const Stream& origin) const {
  const store::MessageLog& log = origin.log();
  uint64_t first = source_.start_sequence;
  if (first == 0 && !source_.start_time.empty()) {
    first = log.FromTime(ParseTime(source_.start_time).value_or(0));
  }
  return std::max<uint64_t>({first, log.state().first_sequence, 1});
}

ApiError SourceFeed::Attach(Stream& origin) {
  if (origin.created_ns() != origin_created_ns_) {
    const store::ReadCheck reads(origin.log());
    const uint64_t first_wanted = FirstWanted(origin);
    if (reads.failed()) return origin.storage().ReadError();
    next_ = Begin(origin, first_wanted);
    last_copy_ = 0;
    origin_created_ns_ = origin.created_ns();
  }
  if (origin.config().retention == Retention::kLimits) return {};
  if (origin.consumers().Find(consumer_) != nullptr) return {};
  ConsumerConfig config;
  config.durable = consumer_;
  config.ack_policy = AckPolicy::kExplicit;
  if (!filter_.all()) config.filters = filter_.filters();
  config.metadata = {{"_nats.src.stream", target_.name()},
                     {"_nats.src.acc", target_.account().name()}};
  Consumer* made = nullptr;
  return origin.consumers().Take(std::move(config), {}, false, made);
}

// What the turn before has stored.
void SourceFeed::Acknowledge(Stream& origin) {
  if (origin.config().retention == Retention::kLimits) return;
  Consumer* const consumer = origin.consumers().Find(consumer_);
  if (consumer != nullptr && target_.storage().settled() >= last_copy_) consumer->Pass(next_ - 1);
}

void SourceFeed::Leave() {
  Stream* const origin = target_.account().Find(source_.name);
  if (origin == nullptr) return;
  Consumer* const consumer = origin->consumers().Find(consumer_);
  if (consumer == nullptr) return;
  if (const ApiError error = origin->consumers().Delete(*consumer)) {
    context_.host.Report(base::LogLevel::kError, "JetStream cannot delete consumer '" + consumer_ +
                                                     "' of '" + origin->Label() +
                                                     "': " + error.text);
  }
}

bool SourceFeed::Step() {
  if (is_waiting()) return false;
  Stream* const origin = target_.account().Find(source_.name);
  if (origin == nullptr) {
    error_ = {};
    origin_created_ns_ = 0;
    return false;
  }
  bool more = false;
  ApiError error = Attach(*origin);
  if (!error) {
    Acknowledge(*origin);
    error = CopySome(*origin, more);
  }
  heard_ns_ = context_.now();
  if (error) {
    if (error.text != error_.text) {
      context_.host.Report(base::LogLevel::kWarning, "Error processing inbound messages of '" +
                                                         source_.name + "' for '" +
                                                         target_.account().name() + " > " +
                                                         target_.name() + "': " + error.text);
    }
    Wait();
  }
  error_ = std::move(error);
  return more;
}

ApiError SourceFeed::CopySome(Stream& origin, bool& more) {
  constexpr size_t kMessagesInStep = 1024;
  constexpr size_t kBytesInStep = size_t{4} << 20U;
  const store::MessageLog& log = origin.log();
  const uint64_t end = origin.storage().settled();
  size_t bytes = 0;
  for (size_t count = 0; next_ <= end; ++count) {
    if (count >= kMessagesInStep || bytes >= kBytesInStep) break;
    const uint64_t at = log.Next(filter_, next_);
    if (at == 0 || at > end) {
      next_ = end + 1;
      break;
    }
    store::StoredMessage message;
    if (!log.Read(at, message)) {
      if (log.read_refused()) return origin.storage().ReadError();
      origin.DropDamaged(at);
      continue;
    }
    ApiError error;
    const Copied copied = Copy(message, StoredSubject(message.subject), error);
    if (copied == Copied::kRefused) return error;
    if (copied == Copied::kLater) {
      more = true;
      break;
    }
    bytes += message.headers.size() + message.body.size();
    context_.steps += 2 * StepsFor(message.body.size());
    next_ = at + 1;
    last_copy_ = target_.log().state().last_sequence;
    more = true;
  }
  return {};
}

std::string SourceFeed::StoredSubject(std::string_view subject) const {
  for (const std::optional<SubjectTransform>& transform : transforms_) {
    if (!transform) continue;
    if (auto mapped = transform->Apply(subject, context_.random)) return *std::move(mapped);
  }
  return std::string(subject);
}

void SourceFeed::WriteInfo(json::Writer& json) const {
  const Stream* const origin = target_.account().Find(source_.name);
  const bool attached = origin != nullptr && origin->created_ns() == origin_created_ns_;
  // In the reference, the consumer of an idle origin sends a heartbeat each second.
  const int64_t silence = std::clamp<int64_t>(context_.now() - heard_ns_, 1, kSecondNs);
  json.BeginObject();
  json.Member("name", std::string_view(source_.name));
  if (source_.external) {
    json.Key("external");
    WriteFields(*source_.external, json);
  }
  json.Member("lag", attached ? origin->log().Count(filter_, next_) : 0);
  json.OptionalMember("seq", position());
  json.Member("active", attached ? silence : -1);
  ApiError error = origin == nullptr ? target_.account().CheckOnline(source_.name) : error_;
  if (origin == nullptr && !error) error = StreamNotFound();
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

uint64_t MirrorFeed::Begin(const Stream& origin, uint64_t first_wanted) {
  const store::LogState& own = target().log().state();
  const bool is_new = own.messages == 0 && own.first_sequence == 0;
  const uint64_t next =
      is_new ? first_wanted : std::max(own.last_sequence + 1, origin.log().state().first_sequence);
  target().SkipTo(next - 1, origin.log().state().last_time_ns);
  return next;
}

Copied MirrorFeed::Copy(const store::StoredMessage& message, std::string_view subject,
                        ApiError& error) {
  return target().sources().Copy(message, subject, WithoutConditions(message.headers), error);
}

// Sources
// --------------------------------------------------------------------------------------------

uint64_t MergeFeed::Begin(const Stream& origin, uint64_t first_wanted) {
  const std::string identity = auth::ShortHash(base::GoTime(origin.created_ns()));
  if (track_.identity != identity) {
    // Another stream of that name, with other messages under the same sequences.
    track_.identity = identity;
    track_.places.clear();
  }
  const uint64_t position = track_.position();
  return position == 0 ? first_wanted : std::max(position + 1, origin.log().state().first_sequence);
}

Copied MergeFeed::Copy(const store::StoredMessage& message, std::string_view subject,
                       ApiError& error) {
  std::string headers = WithoutHeader(WithoutConditions(message.headers), "Nats-Stream-Source");
  AddHeader(headers, "Nats-Stream-Source",
            WriteSourceHeader(key_, message.sequence, message.subject, track_.identity));
  const Copied copied = target().sources().Copy(message, subject, std::move(headers), error);
  if (copied == Copied::kStored || copied == Copied::kDuplicate) {
    track_.unmarked = copied == Copied::kDuplicate;
    track_.places.push_back({target().log().state().last_sequence, message.sequence});
  }
  return copied;
}

}  // namespace martlet::jetstream
