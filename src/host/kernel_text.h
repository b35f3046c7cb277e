// The formats of /proc and /sys, and sets of CPUs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::host {

using Cpus = std::vector<int>;
using Texts = std::vector<std::string>;

/// The pieces between any of the `separators`, without empty ones.
Texts Split(std::string_view text, std::string_view separators = " \t\n");
inline bool Mentions(std::string_view text, std::string_view part) {
  return text.find(part) != text.npos;
}
/// Whether `text` can stand in a path and in a shell command as it is.
bool IsPlainName(std::string_view text);
/// A whole number from -1 to 2^53, so that sums and differences cannot overflow.
std::optional<int64_t> ParseNumber(std::string_view text, int base = 10);
/// "madvise" for "always [madvise] never"; a text without brackets as it is.
std::string SelectedChoice(const std::string& text);

/// Source: cpuset(7), "Mask format".
std::optional<Cpus> ParseCpuMask(std::string_view text);
std::string FormatCpuMask(const Cpus& cpus);

bool Contains(const Cpus& cpus, int cpu);
/// Both keep the order of `cpus`.
Cpus Without(Cpus cpus, const Cpus& others);
Cpus Shared(const Cpus& cpus, const Cpus& others);

}  // namespace martlet::host
