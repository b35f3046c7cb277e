// The users of the production mix and their permissions.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/status.h>

#include "companion/client/connection.h"
#include "companion/load/plan.h"

namespace martlet::load {

/// Each service has one user for its producers and one for its consumers, in the mix of each
/// thread.
enum class MixSide : uint8_t { kProducer, kConsumer };

/// Returns `server` with the credentials of a user in place of its own.
client::Peer AsMixUser(const client::Peer& server, MixSide side, uint32_t service, int thread = 0);

/// Returns a configuration file with all users. It depends only on Plan::subject and Plan::threads,
/// and also serves fewer threads.
std::string MixConfiguration(const Plan& plan);

/// Asks `server` for things that MixConfiguration() denies. Unless it refuses them, a run would
/// measure no permissions, and the error says how to configure it. Blocks.
absl::Status CheckMixPermissions(const Plan& plan, const client::Peer& server);

}  // namespace martlet::load
