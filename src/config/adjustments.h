// Finds the settings that the server does not apply as they are written.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <martlet/options.h>

namespace martlet::config {

/// The most routes to one server, without those of pinned accounts.
inline constexpr int64_t kRoutePoolMax = 512;

/// Empty unless there are login cookies, and no setting says which pages may use them.
std::string CookieWarning(const WebsocketOptions& web);

/// Returns one warning for each value that is clamped, or that another setting makes ineffective.
std::vector<std::string> Adjustments(const Options& options);

}  // namespace martlet::config
