// What benchmark reports say about this host.
#pragma once

#include <string>

#include "host/kernel_text.h"

namespace martlet::doctor {

/// The findings for shards on `cpus`, in one line. It does not wait for counters, and leaves out
/// what varies by itself, so a different line means that the host was changed.
/// REQUIRES: `cpus` is not empty.
std::string HostVerdict(const host::Cpus& cpus);

/// Measures the first few of `cpus` for half a second in all: "usable: 0; unfit: 1".
std::string LatencyVerdict(const host::Cpus& cpus);

}  // namespace martlet::doctor
