// `martlet offload attach`: a folder in the bucket becomes a stream of this cluster.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/statusor.h>

#include "companion/cli/configured_bucket.h"
#include "companion/cli/connection_flags.h"
#include "jetstream/offload/manifest_format.h"

namespace martlet::cli {

struct AttachFlags {
  std::string name;       // empty: that of the lost stream
  uint64_t replicas = 0;  // 0: likewise
  bool skips_lost = false;
  std::string domain;
};

absl::StatusOr<int> Attach(const ConfiguredBucket& configured, const std::string& folder,
                           const jetstream::ManifestHead& head, const AttachFlags& flags,
                           const ConnectionFlags& connection);

}  // namespace martlet::cli
