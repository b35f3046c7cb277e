// What a start does about encryption at rest.
#pragma once

#include <absl/status/status.h>

#include <martlet/options.h>

#include "base/log.h"
#include "store/disk.h"

namespace martlet::jetstream {

/// The state of a replicated cluster, with the names and configurations of its streams.
inline constexpr const char* kMetaCheckpoint = "meta";
/// The streams of a supercluster, on a server without a meta group.
inline constexpr const char* kDirectoryCheckpoint = "directory";

/// Checks the configured key, and gives the disk its cipher. Call it before the journal is
/// replayed. A wrong or missing key changes nothing.
absl::Status UnlockStreams(store::Disk& disk, const JetStreamOptions& options, base::Log& log);

/// Encrypts the streams that were written without a key and the cluster's state, if the disk has a
/// cipher. Call it after the journal was replayed, and before any stream is loaded. It may be
/// interrupted and repeated.
absl::Status EncryptStreams(store::Disk& disk, base::Log& log, bool has_left_journal = false);

}  // namespace martlet::jetstream
