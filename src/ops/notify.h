// Reports the state of the server to systemd (sd_notify(3)).
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "base/unique_fd.h"

namespace martlet::ops {

/// Sends datagrams to the socket of the service manager. Does nothing if there is none.
///
/// Thread:     any, but one at a time. It never blocks; datagrams that the manager does not accept
///             at once are lost.
/// Source:     sd_notify(3), "Notes": the protocol is stable.
class Notifier {
 public:
  /// `socket_path` is $NOTIFY_SOCKET. It begins with '@' for the abstract namespace, and is empty
  /// without a service manager.
  explicit Notifier(std::string_view socket_path);

  bool active() const { return static_cast<bool>(fd_); }
  /// Lines of "NAME=value".
  void Send(std::string_view state) const;
  /// The watchdog waits so long from now, or until the next WATCHDOG=1 begins a usual period.
  void ExtendTimeouts(std::chrono::microseconds time) const;

 private:
  base::UniqueFd fd_;  // connected
};

/// The period for sending WATCHDOG=1: half of $WATCHDOG_USEC if that applies to this process. 0:
/// never.
std::chrono::milliseconds WatchdogPeriod(std::string_view microseconds, std::string_view pid,
                                         int own_pid);

}  // namespace martlet::ops
