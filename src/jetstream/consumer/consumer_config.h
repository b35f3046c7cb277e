// The configuration of a consumer.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/value_members.h"
#include "jetstream/api_error.h"
#include "jetstream/fields.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

/// The default `inactive_threshold` of a consumer that is not durable.
inline constexpr int64_t kEphemeralThresholdNs = 5 * kSecondNs;

enum class DeliverPolicy : uint8_t {
  kAll,
  kLast,
  kNew,
  kByStartSequence,
  kByStartTime,
  kLastPerSubject,
  kUndefined,  // the same as all
};
enum class AckPolicy : uint8_t { kNone, kAll, kExplicit, kFlowControl };
enum class ReplayPolicy : uint8_t { kInstant, kOriginal };
enum class PriorityPolicy : uint8_t { kNone, kOverflow, kPinnedClient, kPrioritized };

constexpr std::array<std::string_view, 7> NamesOf(DeliverPolicy) {
  return {"all",      "last", "new", "by_start_sequence", "by_start_time", "last_per_subject",
          "undefined"};
}
constexpr std::array<std::string_view, 4> NamesOf(AckPolicy) {
  return {"none", "all", "explicit", "flow_control"};
}
constexpr std::array<std::string_view, 2> NamesOf(ReplayPolicy) { return {"instant", "original"}; }
constexpr std::array<std::string_view, 4> NamesOf(PriorityPolicy) {
  return {"none", "overflow", "pinned_client", "prioritized"};
}

/// As clients send it, and as answers show it. Times are in nanoseconds.
///
/// Source: docs/internals/spec/jetstream-consumers.md section 1.
struct ConsumerConfig {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(ConsumerConfig);

  std::string durable;
  std::string name;
  std::string description;
  DeliverPolicy deliver_policy = DeliverPolicy::kAll;
  uint64_t start_sequence = 0;
  std::string start_time;  // as it was written
  AckPolicy ack_policy = AckPolicy::kNone;
  int64_t ack_wait_ns = 0;
  int64_t max_deliver = 0;
  std::vector<int64_t> backoff_ns;
  std::string filter;
  std::vector<std::string> filters;
  ReplayPolicy replay_policy = ReplayPolicy::kInstant;
  uint64_t rate_limit_bps = 0;
  std::string sample_frequency;
  int64_t max_waiting = 0;
  int64_t max_ack_pending = 0;
  bool flow_control = false;
  bool headers_only = false;
  int64_t max_batch = 0;
  int64_t max_expires_ns = 0;
  int64_t max_request_bytes = 0;
  std::string deliver_subject;
  std::string deliver_group;
  int64_t heartbeat_ns = 0;
  int64_t inactive_threshold_ns = 0;
  int64_t replicas = 0;
  bool memory_storage = false;
  bool direct = false;
  bool sourcing = false;
  std::map<std::string, std::string> metadata;
  std::string pause_until;
  std::vector<std::string> priority_groups;
  PriorityPolicy priority_policy = PriorityPolicy::kNone;
  int64_t priority_timeout_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self);
  bool operator==(const ConsumerConfig&) const;

  bool is_push() const { return !deliver_subject.empty(); }
  /// Whether its subscriber may be a stream instead of a client.
  bool may_feed_stream() const {
    return direct || sourcing || ack_policy == AckPolicy::kFlowControl;
  }
  /// Those that are given, in either of the two ways.
  std::vector<std::string> AllFilters() const {
    return filter.empty() ? filters : std::vector<std::string>{filter};
  }
};

/// Whether a server has made it for a mirror or source. The stream's limits and rules for consumers
/// neither apply to it nor count it.
bool IsForFollower(const ConsumerConfig& config);

/// Of a priority group.
bool IsGroupName(std::string_view name);
ApiError InvalidGroupName();

/// Fills in defaults. With `pedantic`, corrections are faults. Source: reference
/// setConsumerConfigDefaults.
ApiError FillIn(const Settings& settings, const AccountLimits& limits, const StreamConfig& stream,
                bool pedantic, ConsumerConfig& config);

/// Returns the first fault of a configuration that was filled in. Source: reference
/// checkConsumerCfg.
ApiError Check(const Settings& settings, const AccountLimits& limits, const StreamConfig& stream,
               const ConsumerConfig& config);

/// Why a configuration may not take the place of another one; empty: it may. Of the deliver subject
/// only the kind is compared. Source: reference checkNewConsumerConfig.
std::string CheckUpdate(const ConsumerConfig& before, const ConsumerConfig& after);

inline constexpr int64_t kDefaultMaxConsumers = 1000;
/// For a stream, if neither it nor its account has a limit. Below 0: none.
inline int64_t DefaultMaxConsumers(const Settings& settings, std::string_view stream) {
  // Their consumers belong to MQTT sessions, so the default would limit the number of devices.
  if (stream == "$MQTT_msgs" || stream == "$MQTT_out") return -1;
  const int64_t configured = settings.options.max_consumers;
  return configured == 0 ? kDefaultMaxConsumers : configured;
}

}  // namespace martlet::jetstream
