// An outgoing TCP connection for a helper thread, which waits for it.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "base/unique_fd.h"

struct addrinfo;  // NOLINT(readability-identifier-naming): the C library's

namespace martlet::transport {

/// Whether the errno says that this process or host is out of descriptors or memory.
bool IsShortage(int error);

/// Tells failures of the peer from those of this process.
///
/// The peer has `peer_timeout` to accept the connection, and again after each Send(). What has
/// arrived by then is read, however late this thread comes to it. So time in which this process
/// does not run is never charged to the peer.
///
/// Errors: kUnavailable: the peer, its name or the network has failed. kResourceExhausted: this
///         host has. kDeadlineExceeded: `deadline` has passed, which can be the fault of either.
class BlockingSocket {
 public:
  using Clock = std::chrono::steady_clock;

  BlockingSocket(Clock::time_point deadline, Clock::duration peer_timeout)
      : deadline_(deadline), peer_timeout_(peer_timeout) {}

  /// The look-up of the name has the timeouts of the system's resolver.
  absl::Status Connect(const std::string& host, const std::string& port);
  absl::Status Send(std::string_view bytes);
  /// Empty: the peer has closed.
  absl::StatusOr<std::string> Receive();

  /// For a library's failure that can hide a file which it could not open.
  static absl::Status PeerErrorUnlessShort(const std::string& text);

 private:
  absl::Status ConnectTo(const addrinfo& address, Clock::duration timeout);
  absl::Status Await(short events) const;

  const Clock::time_point deadline_;
  const Clock::duration peer_timeout_;
  Clock::time_point peer_deadline_;
  base::UniqueFd fd_;
};

}  // namespace martlet::transport
