// Whether others use a host, whom tuning could harm.
#pragma once

#include <chrono>
#include <string>

#include "host/setup.h"

namespace martlet::tune {

/// The time between the two samples of the threads.
inline constexpr std::chrono::seconds kWatchTime{2};

/// The reason to think that the host is shared, which includes that it cannot be told; else empty.
std::string WhyShared(host::Tree& tree, const host::Setup& setup);

}  // namespace martlet::tune
