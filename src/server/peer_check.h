// The part of the check before an upgrade in place that judges the open connections of servers.
#pragma once

#include <absl/status/status.h>

#include <martlet/options.h>

#include "config/server_ports.h"

namespace martlet::server {

/// Fails if the options `next` would refuse a server that is connected to `port` of the running
/// server. A password counts only if the running server has one too: its peers cannot know it yet.
///
/// It runs in the check's child, which shares the network namespace of its parent and so sees its
/// connections. It blocks for look-ups, and while it asks listed gateways for their members.
absl::Status CheckConnectedServers(config::ServerPort port, const Options& running, Options next);

}  // namespace martlet::server
