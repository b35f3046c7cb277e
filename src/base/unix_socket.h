// Addresses and peers of Unix domain sockets.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/net_address.h"

namespace martlet::base {

/// Why no socket file can have this path, as the rest of a sentence about the path. Empty: one can.
std::string CheckSocketPath(std::string_view path);

/// REQUIRES: CheckSocketPath() accepts the path.
SocketAddress UnixAddress(std::string_view path);

/// The process that has connected or listened, as the kernel recorded it at that moment.
struct PeerProcess {
  int32_t pid = 0;  // 0: it is outside this process's pid namespace
  uint32_t uid = 0;

  /// "unix:pid=4711,uid=1000", which stands in logs where others have host and port.
  std::string text() const;
};

/// REQUIRES: `fd` is a connected Unix socket. Source: SO_PEERCRED in unix(7).
std::optional<PeerProcess> PeerProcessOf(int fd);

/// Bytes that the kernel holds for the peer of a Unix socket, including its overhead. The number
/// falls as the peer reads, in steps of up to 36 KiB.
uint64_t UnreadByPeer(int fd);

}  // namespace martlet::base
