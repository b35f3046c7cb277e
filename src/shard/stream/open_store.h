// Opens JetStream's directory before the shards start.
#pragma once

#include <memory>
#include <string>

#include <absl/status/statusor.h>

#include "base/log.h"
#include "cluster/events.h"
#include "martlet/options.h"
#include "store/file_disk.h"

namespace martlet::shard {

/// Fills in the defaults: three quarters of the available space as limits, and `nats` among the
/// temporary files as the directory. The store's own files count as available, or the limit would
/// fall with each restart.
JetStreamOptions Complete(JetStreamOptions options);

/// Opens the directory and replays the journal that a crash has left.
absl::StatusOr<std::unique_ptr<store::FileDisk>> OpenStore(const JetStreamOptions& options,
                                                           base::Log& log);

/// In its place after an upgrade: takes no longer with more streams. Without a lock it changes
/// nothing, and only checks the format.
absl::StatusOr<std::unique_ptr<store::FileDisk>> ReopenStore(JetStreamOptions options,
                                                             base::UniqueFd lock, base::Log& log);

/// Reads from the directory what this server is in its cluster. Fails for the store of a member if
/// this server cannot be one. After an upgrade it looks for no streams: the mesh knows of them.
absl::StatusOr<cluster::StreamsAtStart> ReadStreamsAtStart(store::Disk& disk,
                                                           const JetStreamOptions& options,
                                                           bool is_clustered,
                                                           bool is_upgrade = false,
                                                           const std::string& server_name = {});

}  // namespace martlet::shard
