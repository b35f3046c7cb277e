#include "session/client/client_pinger.h"

#include <algorithm>
#include <chrono>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "session/client/client_session.h"

namespace martlet::session {
namespace {

using base::LogLevel;

// The first ping after CONNECT comes early, to measure the round trip.
constexpr uint64_t kFirstPingMaxMs = 2000;
// A ping is sent at least so often, even to a busy client.
constexpr uint64_t kMeasureRoundTripNs = 3'600'000'000'000;

}  // namespace

void ClientPinger::Start() { client_.context().timers.Arm(timer_, interval_ms()); }

void ClientPinger::StartEarly() {
  uint64_t delay = std::min(interval_ms(), kFirstPingMaxMs);
  delay += client_.context().random.Below(static_cast<uint32_t>(std::max<uint64_t>(1, delay / 5)));
  client_.context().timers.Arm(timer_, delay);
}

void ClientPinger::OnFirstConnect() {
  heartbeat_.Measure(client_.start_ns(), client_.context().now_ns);
}

uint64_t ClientPinger::interval_ms() const { return ToMs(client_.listener().ping_interval); }

void ClientPinger::OnTimer() {
  const Options& options = client_.context().settings->options;
  const uint64_t interval = interval_ms();
  if (client_.Logs(LogLevel::kDebug)) client_.Log(LogLevel::kDebug, "Client Ping Timer");

  const uint64_t silent_ms = (client_.context().now_ns - client_.last_input_ns()) / 1'000'000;
  const bool measure = heartbeat_.last_ping_ns() == 0 ||
                       client_.context().now_ns - heartbeat_.last_ping_ns() > kMeasureRoundTripNs;
  if (!measure && silent_ms < interval) {
    if (client_.Logs(LogLevel::kDebug)) {
      const auto seconds = std::chrono::seconds((silent_ms + 500) / 1000);
      client_.Log(LogLevel::kDebug, "Delaying PING due to remote client data or ping " +
                                        base::GoDuration(seconds) + " ago");
    }
  } else if (heartbeat_.IsStale(options.ping_max)) {
    if (client_.Logs(LogLevel::kDebug)) {
      client_.Log(LogLevel::kDebug, "Stale Client Connection - Closing");
    }
    client_.SendLine("-ERR 'Stale Connection'\r\n");
    client_.context().stats.stale_connections.Add();
    return client_.Close(CloseReason::kStaleConnection);
  } else {
    heartbeat_.OnPingSent(client_.context().now_ns);
    if (client_.Logs(LogLevel::kTrace)) client_.Log(LogLevel::kTrace, TraceOut("PING"));
    client_.SendLine("PING\r\n");
  }
  client_.context().timers.Arm(timer_, interval);
}

}  // namespace martlet::session
