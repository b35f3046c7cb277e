#include "jetstream/consumer/consumer_config.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/deadline.h"
#include "jetstream/rfc3339.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

constexpr int64_t InNs(nanoseconds duration) { return duration.count(); }

// Negative numbers mean nothing.
ApiError NotNegative(std::string_view name, bool pedantic, int64_t& number) {
  if (number >= 0) return {};
  if (pedantic) return Pedantic(std::string(name) + " must not be negative");
  number = 0;
  return {};
}

ApiError PullOnly(const ConsumerConfig& config, const StreamConfig& stream,
                  const Settings& settings) {
  if (config.ack_policy == AckPolicy::kNone && stream.retention == Retention::kWorkQueue) {
    return {10084, "consumer in pull mode requires explicit ack policy on workqueue stream"};
  }
  if (config.rate_limit_bps > 0) {
    return {10086, "consumer in pull mode can not have rate limit set"};
  }
  if (config.heartbeat_ns > 0) {
    return {10088, "consumer idle heartbeat requires a push based consumer"};
  }
  if (config.flow_control) return {10089, "consumer flow control requires a push based consumer"};
  if (config.max_expires_ns != 0 && config.max_expires_ns < InNs(milliseconds(1))) {
    return {10115, "consumer max request expires needs to be >= 1ms"};
  }
  const int64_t batch_max = settings.options.max_request_batch;
  if (batch_max > 0 && config.max_batch > batch_max) {
    return {10125,
            "consumer max request batch exceeds server limit of " + std::to_string(batch_max)};
  }
  return {};
}

ApiError PushOnly(const ConsumerConfig& config, const StreamConfig& stream) {
  const std::string& subject = config.deliver_subject;
  if (subject::HasWildcard(subject)) return {10079, "consumer deliver subject has wildcards"};
  if (!subject::IsValidFilter(subject) || subject::IsReservedDestination(subject)) {
    return {10112, "invalid push consumer deliver subject"};
  }
  if (std::any_of(stream.subjects.begin(), stream.subjects.end(),
                  [&](const std::string& own) { return subject::Covers(own, subject); })) {
    return {10081, "consumer deliver subject forms a cycle"};
  }
  if (config.max_waiting != 0) {
    return {10080, "consumer in push mode can not set max waiting"};
  }
  if (config.max_ack_pending > 0 && config.ack_policy == AckPolicy::kNone) {
    return {10082, "consumer requires ack policy for max ack pending"};
  }
  if (config.heartbeat_ns > 0 && config.heartbeat_ns < InNs(milliseconds(100))) {
    return {10083, "consumer idle heartbeat needs to be >= 100ms"};
  }
  return {};
}

ApiError CheckFlowControlPolicy(const ConsumerConfig& config) {
  if (config.ack_policy != AckPolicy::kFlowControl) return {};
  const std::string about = "flow control ack policy requires ";
  if (!config.is_push()) return {10218, about + "a push based consumer"};
  if (!config.flow_control) return {10219, about + "flow control"};
  if (config.heartbeat_ns < InNs(seconds(1)) || config.heartbeat_ns > InNs(minutes(1))) {
    return InvalidStream("flow control ack policy heartbeat needs to be between 1s and 1m0s");
  }
  if (config.max_ack_pending <= 0) return {10220, about + "max ack pending"};
  if (config.ack_wait_ns != 0 || !config.backoff_ns.empty()) {
    return {10221, about + "unset ack wait"};
  }
  if (config.max_deliver > 0) return {10222, about + "unset max deliver"};
  return {};
}

ConsumerLimits LimitsOfStream(const StreamConfig& stream, const ConsumerConfig& config) {
  return IsForFollower(config) ? ConsumerLimits() : stream.consumer_limits;
}

ApiError CheckLimits(const Settings& settings, const AccountLimits& limits,
                     const StreamConfig& stream, const ConsumerConfig& config) {
  const ConsumerLimits own = LimitsOfStream(stream, config);
  for (const int64_t limit :
       {settings.options.max_ack_pending, limits.max_ack_pending, own.max_ack_pending}) {
    if (limit > 0 && config.max_ack_pending > limit) {
      return {10121, "consumer max ack pending exceeds system limit of " + std::to_string(limit)};
    }
  }
  const int64_t threshold = own.inactive_threshold_ns;
  if (threshold > 0 && config.inactive_threshold_ns > threshold) {
    return {10153, "consumer inactive threshold exceeds system limit of " +
                       base::GoDuration(nanoseconds(threshold))};
  }
  return {};
}

ApiError CheckFilters(const ConsumerConfig& config) {
  const auto is_valid = [](std::string_view filter) {
    return subject::IsValidFilter(filter) && !subject::BreaksControlLine(filter);
  };
  if (!config.filter.empty() && !config.filters.empty()) {
    return {10136, "consumer cannot have both FilterSubject and FilterSubjects specified"};
  }
  if (!config.filter.empty() && !is_valid(config.filter)) {
    return InvalidStream("invalid subject");
  }
  for (const std::string& filter : config.filters) {
    if (filter.empty()) return {10139, "consumer filter in FilterSubjects cannot be empty"};
  }
  for (size_t i = 0; i < config.filters.size(); ++i) {
    if (!is_valid(config.filters[i])) return InvalidStream("invalid subject");
    for (size_t other = 0; other < config.filters.size(); ++other) {
      if (other != i && subject::Covers(config.filters[other], config.filters[i])) {
        return {10138, "consumer subject filters cannot overlap"};
      }
    }
  }
  return {};
}

ApiError CheckStart(const ConsumerConfig& config) {
  const auto wrong = [](std::string text) { return ApiError{10094, std::move(text)}; };
  constexpr const char* kWords[] = {
      "all", "last", "new", "by start sequence", "by start time", "last per subject", "all"};
  const std::string about = std::string("consumer delivery policy is deliver ") +
                            kWords[static_cast<size_t>(config.deliver_policy)] + ", but optional ";
  const bool by_sequence = config.deliver_policy == DeliverPolicy::kByStartSequence;
  const bool by_time = config.deliver_policy == DeliverPolicy::kByStartTime;
  if (by_sequence && config.start_sequence == 0) {
    return wrong(about + "start sequence is not set");
  }
  if (by_time && config.start_time.empty()) return wrong(about + "start time is not set");
  if (!by_sequence && config.start_sequence > 0) {
    // The doubled word is the reference's.
    return wrong(about +
                 (by_time ? "start start sequence is also set" : "start sequence is also set"));
  }
  if (!by_time && !config.start_time.empty()) return wrong(about + "start time is also set");
  if (config.deliver_policy == DeliverPolicy::kLastPerSubject && config.AllFilters().empty()) {
    return wrong(about + "filter subject is not set");
  }
  return {};
}

ApiError CheckSampling(const ConsumerConfig& config) {
  std::string_view text = config.sample_frequency;
  if (text.empty()) return {};
  if (text.ends_with('%')) text.remove_suffix(1);
  const std::string about = "failed to parse consumer sampling configuration: ";
  const std::optional<int64_t> number = base::ParseGoInt(text);
  if (!number) {
    return {10095, about + "strconv.Atoi: parsing " + base::GoQuote(text) + ": invalid syntax"};
  }
  if (*number < 0) return {10095, about + "<nil>"};
  return {};
}

ApiError CheckPriorities(const ConsumerConfig& config) {
  if (config.priority_policy == PriorityPolicy::kNone) {
    if (!config.priority_groups.empty()) {
      return {10196, "consumer can not have priority groups when policy is none"};
    }
    if (config.priority_timeout_ns > 0) {
      return {10197, "PinnedTTL cannot be set when PriorityPolicy is none"};
    }
    return {};
  }
  if (config.is_push()) return {10178, "priority groups can not be used with push consumers"};
  if (config.priority_groups.empty()) {
    return {10159, "Setting PriorityPolicy requires at least one PriorityGroup to be set"};
  }
  for (const std::string& group : config.priority_groups) {
    if (group.empty()) return {10161, "Group name cannot be an empty string"};
    if (!IsGroupName(group)) return InvalidGroupName();
  }
  return {};
}

}  // namespace

DEFINE_VALUE_MEMBERS(ConsumerConfig);

template <class F, class Self>
void ConsumerConfig::Fields(F& field, Self& self) {
  field.Optional("durable_name", self.durable);
  field.Optional("name", self.name);
  field.Optional("description", self.description);
  field("deliver_policy", self.deliver_policy);
  field.Optional("opt_start_seq", self.start_sequence);
  field.Optional("opt_start_time", self.start_time);
  field("ack_policy", self.ack_policy);
  field.Optional("ack_wait", self.ack_wait_ns);
  field.Optional("max_deliver", self.max_deliver);
  field.Optional("backoff", self.backoff_ns);
  field.Optional("filter_subject", self.filter);
  field.Optional("filter_subjects", self.filters);
  field("replay_policy", self.replay_policy);
  field.Optional("rate_limit_bps", self.rate_limit_bps);
  field.Optional("sample_freq", self.sample_frequency);
  field.Optional("max_waiting", self.max_waiting);
  field.Optional("max_ack_pending", self.max_ack_pending);
  field.Optional("flow_control", self.flow_control);
  field.Optional("headers_only", self.headers_only);
  field.Optional("max_batch", self.max_batch);
  field.Optional("max_expires", self.max_expires_ns);
  field.Optional("max_bytes", self.max_request_bytes);
  field.Optional("deliver_subject", self.deliver_subject);
  field.Optional("deliver_group", self.deliver_group);
  field.Optional("idle_heartbeat", self.heartbeat_ns);
  field.Optional("inactive_threshold", self.inactive_threshold_ns);
  field("num_replicas", self.replicas);
  field.Optional("mem_storage", self.memory_storage);
  field.Optional("direct", self.direct);
  field.Optional("sourcing", self.sourcing);
  field.Optional("metadata", self.metadata);
  field.Optional("pause_until", self.pause_until);
  field.Optional("priority_groups", self.priority_groups);
  field.Optional("priority_policy", self.priority_policy);
  field.Optional("priority_timeout", self.priority_timeout_ns);
}
template void ConsumerConfig::Fields(FieldReader&, ConsumerConfig&);
template void ConsumerConfig::Fields(FieldWriter&, const ConsumerConfig&);

bool ConsumerConfig::operator==(const ConsumerConfig&) const = default;

// Those that Followers makes have neither flag.
bool IsForFollower(const ConsumerConfig& config) {
  return config.direct || config.sourcing ||
         (config.durable.starts_with("JS_") && config.metadata.contains("_nats.src.stream"));
}

bool IsGroupName(std::string_view name) {
  return name.size() <= 16 && std::all_of(name.begin(), name.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || base::IsDigit(c) ||
                  std::string_view("/_=-").find(c) != std::string_view::npos;
         });
}

ApiError InvalidGroupName() {
  return {10162,
          "Valid priority group name must match A-Z, a-z, 0-9, -_/=)+ and may not exceed 16 "
          "characters"};
}

ApiError FillIn(const Settings& settings, const AccountLimits& limits, const StreamConfig& stream,
                bool pedantic, ConsumerConfig& config) {
  if (config.deliver_policy == DeliverPolicy::kUndefined)
    config.deliver_policy = DeliverPolicy::kAll;
  if (config.max_deliver == 0 || config.max_deliver < -1) {
    if (pedantic && config.max_deliver < -1) return Pedantic("max_deliver must be set to -1");
    config.max_deliver = -1;
  }
  if (ApiError error = NotNegative("max_waiting", pedantic, config.max_waiting)) return error;
  if (config.max_ack_pending < -1) {
    if (pedantic) return Pedantic("max_ack_pending must be set to -1");
    config.max_ack_pending = -1;
  }
  for (ApiError error : {NotNegative("max_batch", pedantic, config.max_batch),
                         NotNegative("max_expires", pedantic, config.max_expires_ns),
                         NotNegative("max_bytes", pedantic, config.max_request_bytes),
                         NotNegative("idle_heartbeat", pedantic, config.heartbeat_ns),
                         NotNegative("inactive_threshold", pedantic, config.inactive_threshold_ns),
                         NotNegative("priority_timeout", pedantic, config.priority_timeout_ns)}) {
    if (error) return error;
  }
  constexpr int64_t kWaitingMax = 512;
  if (!config.is_push() && config.max_waiting == 0) config.max_waiting = kWaitingMax;
  const bool acknowledges =
      config.ack_policy == AckPolicy::kExplicit || config.ack_policy == AckPolicy::kAll;
  if (config.ack_wait_ns == 0 && acknowledges) config.ack_wait_ns = InNs(seconds(30));
  if (!config.backoff_ns.empty()) {
    if (pedantic && config.ack_wait_ns != config.backoff_ns.front()) {
      return Pedantic("first backoff value has to equal batch AckWait");
    }
    config.ack_wait_ns = config.backoff_ns.front();
  }
  const ConsumerLimits own = LimitsOfStream(stream, config);
  if (config.max_ack_pending == 0) {
    if (pedantic && own.max_ack_pending > 0) {
      return Pedantic("max_ack_pending must be set if it's configured in stream limits");
    }
    config.max_ack_pending = own.max_ack_pending;
  }
  if (config.inactive_threshold_ns == 0) {
    if (pedantic && own.inactive_threshold_ns > 0) {
      return Pedantic("inactive_threshold must be set if it's configured in stream limits");
    }
    config.inactive_threshold_ns = own.inactive_threshold_ns;
  }
  if (config.inactive_threshold_ns == 0 && config.durable.empty()) {
    config.inactive_threshold_ns = kEphemeralThresholdNs;
  }
  if (const auto until = ParseTime(config.pause_until); until > 0 && until != kNever) {
    config.pause_until = base::GoTime(*until);  // in UTC
  }
  if (config.max_ack_pending == 0 && config.ack_policy != AckPolicy::kNone) {
    config.max_ack_pending = 1000;
    for (const int64_t limit : {settings.options.max_ack_pending, limits.max_ack_pending}) {
      if (limit > 0) config.max_ack_pending = std::min(config.max_ack_pending, limit);
    }
  }
  const int64_t batch_max = settings.options.max_request_batch;
  if (!config.is_push() && config.max_batch == 0 && batch_max > 0) {
    if (pedantic) return Pedantic("max_request_batch must be set if it's JetStream limits are set");
    config.max_batch = batch_max;
  }
  if (config.priority_policy == PriorityPolicy::kPinnedClient && config.priority_timeout_ns == 0) {
    config.priority_timeout_ns = InNs(minutes(2));
  }
  if (config.ack_policy == AckPolicy::kFlowControl && !pedantic) {
    config.flow_control = true;
    if (config.heartbeat_ns == 0) config.heartbeat_ns = InNs(seconds(1));
  }
  return {};
}

ApiError Check(const Settings& settings, const AccountLimits& limits, const StreamConfig& stream,
               const ConsumerConfig& config) {
  const std::string letters = "name can not contain '.', '*', '>', '\\', '/'";
  if (!config.name.empty() && !IsAssetName(config.name)) {
    return InvalidStream("consumer " + letters);
  }
  if (!config.durable.empty() && !IsAssetName(config.durable)) {
    return InvalidStream("consumer durable " + letters);
  }
  if (config.replicas > stream.replicas) {
    return {10126, "consumer config replica count exceeds parent stream"};
  }
  if (config.replicas < 0) return {10133, "replicas count cannot be negative"};
  if (stream.retention != Retention::kLimits && config.replicas != 0 &&
      config.replicas != stream.replicas && !config.durable.empty()) {
    return {10134, "consumer config replicas must match interest retention stream's replicas"};
  }
  if (std::any_of(config.backoff_ns.begin(), config.backoff_ns.end(),
                  [](int64_t pause_ns) { return pause_ns < 0; })) {
    return {10184, "consumer backoff needs to be positive"};
  }
  if (config.ack_wait_ns < 0) return {10183, "consumer ack wait needs to be positive"};
  if (ApiError error = CheckFlowControlPolicy(config)) return error;
  const auto backoffs = static_cast<int64_t>(config.backoff_ns.size());
  if (backoffs > 0 && config.max_deliver != -1 && backoffs > config.max_deliver) {
    return {10116, "max deliver is required to be > length of backoff values"};
  }
  if (config.description.size() > kDescriptionBytesMax) {
    return {10107, "consumer description is too long, maximum allowed is 4096"};
  }
  if (ApiError error =
          config.is_push() ? PushOnly(config, stream) : PullOnly(config, stream, settings)) {
    return error;
  }
  if (ApiError error = CheckLimits(settings, limits, stream, config)) return error;
  if (config.direct && !config.is_push()) {
    return {10090, "consumer direct requires a push based consumer"};
  }
  if (config.direct && !config.durable.empty()) {
    return {10091, "consumer direct requires an ephemeral consumer"};
  }
  if (ApiError error = CheckFilters(config)) return error;
  if (ApiError error = CheckStart(config)) return error;
  if (ApiError error = CheckSampling(config)) return error;
  if (config.flow_control && config.heartbeat_ns == 0) {
    return {10108, "consumer with flow control also needs heartbeats"};
  }
  if (!config.durable.empty() && !config.name.empty() && config.name != config.durable) {
    return {10132, "Consumer Durable and Name have to be equal if both are provided"};
  }
  size_t metadata_bytes = 0;
  for (const auto& [name, value] : config.metadata) metadata_bytes += name.size() + value.size();
  if (metadata_bytes > kMetadataBytesMax) {
    return {10135, "consumer metadata exceeds maximum size of 128KB"};
  }
  return CheckPriorities(config);
}

std::string CheckUpdate(const ConsumerConfig& before, const ConsumerConfig& after) {
  const auto time_of = [](const std::string& text) {
    return text.empty() ? std::nullopt : ParseTime(text);
  };
  const std::pair<bool, const char*> fixed[] = {
      {before.deliver_policy == after.deliver_policy, "deliver policy"},
      {before.memory_storage == after.memory_storage, "storage type"},
      {before.direct == after.direct, "direct"},
      {before.sourcing == after.sourcing && IsForFollower(before) == IsForFollower(after),
       "sourcing"},
      {before.start_sequence == after.start_sequence, "start sequence"},
      {time_of(before.start_time) == time_of(after.start_time), "start time"},
      {before.ack_policy == after.ack_policy, "ack policy"},
      {before.replay_policy == after.replay_policy, "replay policy"},
      {before.heartbeat_ns == after.heartbeat_ns, "heart beats"},
      {before.flow_control == after.flow_control, "flow control"},
  };
  for (const auto& [same, what] : fixed) {
    if (!same) return std::string(what) + " can not be updated";
  }
  if (before.is_push() != after.is_push()) {
    return before.is_push() ? "can not update push consumer to pull based"
                            : "can not update pull consumer to push based";
  }
  return before.max_waiting == after.max_waiting ? "" : "max waiting can not be updated";
}

}  // namespace martlet::jetstream
