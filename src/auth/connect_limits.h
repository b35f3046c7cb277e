// From where and when the user of a JWT may connect.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::auth {

/// Whether the text is in CIDR notation: "10.0.0.0/8", "fd00::/8".
bool IsNetwork(std::string_view text);
/// False if either is malformed.
bool IsInNetwork(std::string_view address, std::string_view network);

/// Seconds since midnight. If the end is before the start, it is on the next day.
struct TimeWindow {
  int start = 0;
  int end = 0;
  friend bool operator==(const TimeWindow&, const TimeWindow&) = default;
};
/// Both are like "17:30:00".
std::optional<TimeWindow> ParseTimeWindow(std::string_view start, std::string_view end);

/// Returns the latest end among the windows that are open at `now`, or 0 if none is. Both are Unix
/// seconds. `zone` is an IANA name, or empty for the server's. Its file is read on first use.
absl::StatusOr<int64_t> EndOfOpenWindow(const std::vector<TimeWindow>& windows,
                                        const std::string& zone, int64_t now);

}  // namespace martlet::auth
