#include "control/peer/route_sorter.h"

#include <cerrno>
#include <optional>
#include <sys/socket.h>

#include "proto/raft_connection.h"

namespace martlet::control {

void RouteSorter::Add(base::UniqueFd fd) { Sort({std::move(fd), timers_.now() + kWaitMs}); }

// By a timer, since the wait is rare and short, and no operation then has to end before the socket
// moves to a shard.
void RouteSorter::Sort(Waiting connection) {
  char first = 0;
  const ssize_t read = ::recv(connection.fd.get(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (read < 0 && errno == EAGAIN && timers_.now() < connection.until_ms &&
      waiting_.size() < kWaitingMax) {
    waiting_.push_back(std::move(connection));
    if (!timer_.armed()) timers_.Arm(timer_, 1);
    return;
  }
  const std::optional<unsigned> shard = proto::StreamShardOfPreamble(first);
  if (!shard) return handlers_.route(std::move(connection.fd));
  if (::recv(connection.fd.get(), &first, 1, MSG_DONTWAIT) == 1)
    handlers_.raft(std::move(connection.fd), *shard);
}

void RouteSorter::OnTimer() {
  for (Waiting& connection : std::exchange(waiting_, {})) Sort(std::move(connection));
}

}  // namespace martlet::control
