// Whether a server could create and lock its files.
#pragma once

#include <string>

#include <absl/status/status.h>

#include <martlet/options.h>

namespace martlet::preflight {

/// `store_dir`, or the default in its place.
std::string StoreDirectory(const Options& options);
/// Whether both have JetStream, in one directory.
bool HaveOneStore(const Options& one, const Options& other);

// What `running` holds counts as free. It may be null.
absl::Status CheckLog(const Options& options);
absl::Status CheckPidFile(const Options& options, const Options* running);
absl::Status CheckUnixSocket(const Options& options, const Options* running);
absl::Status CheckStore(const Options& options, const Options* running);
absl::Status CheckResolverDirectory(const std::string& path);

/// A warning if `max_file` is more than the volume of the store holds, or an empty text.
std::string CheckVolumeSize(const JetStreamOptions& options);

}  // namespace martlet::preflight
