// Lists of CPUs as the kernel and taskset write them: "2-5,8".
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::base {

/// The highest number that Linux gives a CPU.
inline constexpr int kCpuNumberMax = 8191;

/// The CPUs in the order in which `text` names them. White space around numbers is ignored, so a
/// line of sysfs can be passed as it is; a blank text is the empty list.
///
/// Errors: kInvalidArgument if a part is neither a number nor a rising range, if a number is above
///         kCpuNumberMax, or if a CPU is named twice.
/// Source: cpuset(7), "List format".
absl::StatusOr<std::vector<int>> ParseCpuList(std::string_view text);

/// The inverse of ParseCpuList(). It keeps the order, and writes consecutive CPUs as a range.
std::string FormatCpuList(std::span<const int> cpus);

}  // namespace martlet::base
