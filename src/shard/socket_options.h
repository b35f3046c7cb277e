// Options of the sockets that a shard adopts.
#pragma once

#include <chrono>

#include <martlet/options.h>

namespace martlet::shard {

/// For a peer on this host.
void KeepSendBufferSmall(int fd);

/// For a connection to another server, which is stale after `ping_max` pings without an answer.
void FitForServer(int fd, std::chrono::nanoseconds ping_interval, int ping_max);
/// The same for a link to a leaf node or a hub.
void FitForLink(int fd, const Options& options);

}  // namespace martlet::shard
