// Checks that the settings of a configuration are consistent.
#pragma once

#include <string>
#include <string_view>

#include "config/config.h"

namespace martlet::config {

/// Returns the first inconsistency in the reference's words, or an empty text. A server checks this
/// at the start, at each reload and with -t. At a reload, `running` has the present settings:
/// their operators may have expired since. Reads the clock. Source: reference validateOptions.
std::string Validate(const Config& config, const Options* running = nullptr);

/// The same for the monitoring port.
std::string CheckMonitor(const Options& options);

/// The log line if IsPayloadDiscouraged().
inline constexpr std::string_view kDiscouragedPayload =
    "Maximum payloads over 8.00 MB are generally discouraged and could lead to poor performance";
inline bool IsPayloadDiscouraged(const Options& options) {
  return options.max_payload_bytes > int64_t{8} << 20;
}

/// Whether any `tls` block that is in use has `ocsp_peer`.
bool UsesOcspPeer(const Options& options);

/// The log line if HasPlaintextPasswords().
inline constexpr std::string_view kPlaintextPasswords =
    "Plaintext passwords detected, use nkeys or bcrypt";
bool HasPlaintextPasswords(const AccessOptions& access);

/// Returns one line for each key that requests a missing feature, in the order of the file, or an
/// empty text. A server does not start with such a key.
std::string MissingFeatures(const Config& config);

}  // namespace martlet::config
