#include "session/client/client_throttle.h"

#include <chrono>

#include "base/go_text.h"
#include "session/client/client_session.h"

namespace martlet::session {

using base::LogLevel;

void ClientThrottle::Stall(uint32_t milliseconds, bool for_each_mib) {
  if (client_.closing() || timer_.armed()) return;
  const uint32_t granted =
      for_each_mib ? stall_.GrantPace(milliseconds) : stall_.Grant(milliseconds);
  if (granted == 0) return;
  client_.context().stats.stalls.Add();
  client_.context().timers.Arm(timer_, granted);
  client_.Pause(Wait::kStall);
}

void ClientThrottle::Hold() {
  if (client_.closing() || holds_++ > 0) return;
  held_since_ms_ = client_.context().timers.now();
  client_.context().stats.stalls.Add();
  client_.Pause(Wait::kRoute);
}

void ClientThrottle::Release() {
  if (holds_ == 0 || --holds_ > 0) return;  // 0: it was closing
  stall_.Count(client_.context().timers.now() - held_since_ms_);
  client_.GoOn(Wait::kRoute);
}

void ClientThrottle::Warn(uint32_t stalled_ms) {
  // Once a second for the whole shard is enough: a stalled producer is stalled again and again.
  const uint64_t now = client_.context().timers.now();
  if (now < client_.context().next_stall_warning_ms) return;
  client_.context().next_stall_warning_ms = now + 1000;
  client_.Log(LogLevel::kWarning, "Producer was stalled for a total of " +
                                      base::GoDuration(std::chrono::milliseconds(stalled_ms)));
}

void ClientThrottle::OnTimer() {
  if (client_.Logs(LogLevel::kDebug)) {
    client_.Log(LogLevel::kDebug, "Timed out of fast producer stall (2ms)");
  }
  client_.GoOn(Wait::kStall);
}

}  // namespace martlet::session
