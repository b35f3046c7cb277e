// The limits and timeouts of MQTT, with the defaults of those that can be configured.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include <martlet/options.h>

#include "base/clock.h"
#include "delivery/session.h"
#include "mqtt/packet.h"

namespace martlet::session::mqtt_limits {

/// Messages with QoS 1 or 2 that a client may have under way to the server.
inline constexpr uint16_t kReceiveMaximum = 1024;
inline constexpr uint16_t kTopicAliases = 64;
/// A SUBSCRIBE is handled in one turn.
inline constexpr size_t kFiltersInPacket = 10'000;
/// Of a control line, for the prefixes of the streams and for reply subjects.
inline constexpr size_t kSubjectReserveBytes = 160;
/// That a new connection waits for the one before it to finish.
inline constexpr uint64_t kTakeoverMs = 1000;
/// Until what has failed is tried again for a client that is still there.
inline constexpr uint64_t kRetryMs = 2000;

inline uint64_t AckWaitMs(const Options& options) {
  return options.mqtt.ack_wait.count() > 0 ? delivery::ToMs(options.mqtt.ack_wait) : 30'000;
}
inline uint16_t MaxAckPending(const Options& options) {
  return options.mqtt.max_ack_pending > 0 ? static_cast<uint16_t>(options.mqtt.max_ack_pending)
                                          : uint16_t{1024};
}
/// Of one attempt.
inline uint64_t ApiTimeoutMs(const Options& options) {
  return options.mqtt.js_api_timeout.count() > 0 ? delivery::ToMs(options.mqtt.js_api_timeout)
                                                 : 5000;
}
/// Of all attempts together: enough for the election of a leader.
inline uint64_t ApiDeadlineMs(const Options& options) { return 3 * ApiTimeoutMs(options); }

inline uint32_t SessionExpiryMax(const Options& options) {
  const int64_t seconds = options.mqtt.max_session_expiry / std::chrono::seconds(1);
  return seconds > 0 ? static_cast<uint32_t>(std::min<int64_t>(seconds, mqtt::kNever))
                     : mqtt::kNever;
}
inline bool FitsAsSubject(size_t bytes, const Options& options) {
  const auto line = static_cast<size_t>(options.max_control_line_bytes);
  return bytes + std::min(kSubjectReserveBytes, line / 2) <= line;
}

/// Expiry is by the wall clock, because other servers have to agree.
inline int64_t UnixMs() { return base::UnixNanoseconds() / 1'000'000; }

}  // namespace martlet::session::mqtt_limits
