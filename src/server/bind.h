// Binds an address to listen on.
#pragma once

#include <chrono>
#include <string>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "ops/socket_file.h"
#include "session/listener_table.h"

namespace martlet::server {

/// A socket with an address that does not listen yet.
struct Bound {
  base::UniqueFd fd;
  int port = 0;               // the bound port, also if the kernel selected it
  ops::SocketFile file = {};  // of a Unix socket
};

/// The time for which a killed server can still occupy its port: the kernel closes the sockets of
/// an io_uring some ten milliseconds after the process has ended.
constexpr std::chrono::milliseconds kPortPatience{100};

/// Binds one socket for all shards, so that a port in use is an error, even if another Martlet uses
/// it. Tries again for `patience` while the port is in use. The errors are like Go's: `listen tcp
/// 0.0.0.0:4222: bind: address already in use`.
absl::StatusOr<Bound> Bind(const std::string& host, int port,
                           std::chrono::milliseconds patience = kPortPatience);

/// The same for the address of a listener, which may be that of a Unix socket.
absl::StatusOr<Bound> Bind(const session::ListenerAddress& address);

}  // namespace martlet::server
