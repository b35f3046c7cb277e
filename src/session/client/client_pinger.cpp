#include "session/client/client_pinger.h"

#include <algorithm>
#include <chrono>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"

namespace martlet::session {
namespace {

using base::LogLevel;

// The first ping after CONNECT comes early, to measure the round trip.
constexpr uint64_t kFirstPingMaxMs = 2000;
constexpr uint64_t kFirstLinkPingMaxMs = 1000;
// A ping is sent at least so often, even to a busy client.
constexpr uint64_t kMeasureRoundTripNs = 3'600'000'000'000;

}  // namespace

void ClientPinger::Start() { client_.context().timers.Arm(timer_, interval_ms()); }

void ClientPinger::StartEarly() {
  uint64_t delay =
      std::min(interval_ms(), client_.is_leaf_link() ? kFirstLinkPingMaxMs : kFirstPingMaxMs);
  delay += client_.context().random.Below(static_cast<uint32_t>(std::max<uint64_t>(1, delay / 5)));
  client_.context().timers.Arm(timer_, delay);
}

void ClientPinger::OnFirstConnect() {
  heartbeat_.Measure(client_.start_ns(), client_.context().now_ns);
}

uint64_t ClientPinger::interval_ms() const {
  if (client_.is_leaf_link()) {
    const Options& options = client_.context().settings->options;
    if (client_.identity().websocket() != nullptr && options.websocket.ping_interval.count() > 0) {
      return ToMs(options.websocket.ping_interval);
    }
    if (options.leafnodes.ping_interval.count() > 0) return ToMs(options.leafnodes.ping_interval);
  }
  return ToMs(client_.listener().ping_interval);
}

void ClientPinger::Probe() {
  constexpr uint64_t kRecentNs = 2'000'000'000;
  const uint64_t now_ns = client_.context().now_ns;
  const uint64_t last_ns = heartbeat_.last_ping_ns();
  if (client_.closing() || heartbeat_.awaits_pong() || last_ns == 0 || now_ns - last_ns < kRecentNs)
    return;
  heartbeat_.OnProbeSent(now_ns);
  SendPing();
}

void ClientPinger::SendPing() {
  if (client_.Logs(LogLevel::kTrace)) client_.Log(LogLevel::kTrace, TraceOut("PING"));
  if (LeafLink* const link = client_.leaf()) link->OnPingSent();
  client_.SendLine("PING\r\n");
}

void ClientPinger::OnTimer() {
  const Options& options = client_.context().settings->options;
  const uint64_t interval = interval_ms();
  // After a reload its password may be compared again, and until then its PONGs are not read.
  if (client_.login() != nullptr && client_.login()->is_compared()) return Start();
  const LeafLink* const link = client_.leaf();
  if (client_.Logs(LogLevel::kDebug)) {
    client_.Log(LogLevel::kDebug, link == nullptr ? "Client Ping Timer" : "Leafnode Ping Timer");
  }
  const int link_max = options.leafnodes.ping_max;
  const int max = link != nullptr && link_max > 0 ? link_max : options.ping_max;
  // The hub waits for these, and a busy link's round trip decides about its compression.
  const bool is_spoke = link != nullptr && link->traffic()->role().is_spoke;

  const uint64_t silent_ms = (client_.context().now_ns - client_.last_input_ns()) / 1'000'000;
  const bool measure = heartbeat_.last_ping_ns() == 0 ||
                       client_.context().now_ns - heartbeat_.last_ping_ns() > kMeasureRoundTripNs;
  if (!measure && !is_spoke && silent_ms < interval) {
    if (client_.Logs(LogLevel::kDebug)) {
      const auto seconds = std::chrono::seconds((silent_ms + 500) / 1000);
      client_.Log(LogLevel::kDebug, "Delaying PING due to remote client data or ping " +
                                        base::GoDuration(seconds) + " ago");
    }
  } else if (heartbeat_.IsStale(max)) {
    if (client_.Logs(LogLevel::kDebug)) {
      client_.Log(LogLevel::kDebug, "Stale Client Connection - Closing");
    }
    client_.SendLine("-ERR 'Stale Connection'\r\n");
    delivery::ShardStats& stats = client_.context().stats;
    (link == nullptr ? stats.stale_connections : stats.stale_leaves).Add();
    return client_.Close(CloseReason::kStaleConnection);
  } else {
    heartbeat_.OnPingSent(client_.context().now_ns);
    SendPing();
  }
  client_.context().timers.Arm(timer_, interval);
}

}  // namespace martlet::session
