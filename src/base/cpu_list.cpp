#include "base/cpu_list.h"

#include <bitset>
#include <charconv>
#include <optional>

namespace martlet::base {
namespace {

constexpr std::string_view kCpuListSpace = " \t\r\n";

std::optional<unsigned> CpuNumber(std::string_view text) {
  const size_t begin = text.find_first_not_of(kCpuListSpace);
  if (begin == std::string_view::npos) return std::nullopt;
  const char* end = text.data() + text.find_last_not_of(kCpuListSpace) + 1;
  unsigned number = 0;
  const auto [stop, error] = std::from_chars(text.data() + begin, end, number);
  if (error != std::errc() || stop != end) return std::nullopt;
  return number;
}

}  // namespace

absl::StatusOr<std::vector<int>> ParseCpuList(std::string_view text) {
  std::vector<int> cpus;
  if (text.find_first_not_of(kCpuListSpace) == std::string_view::npos) return cpus;
  std::bitset<kCpuNumberMax + 1> named;
  for (size_t begin = 0; begin <= text.size();) {
    const std::string_view part = text.substr(begin, text.find(',', begin) - begin);
    begin += part.size() + 1;
    const size_t dash = part.find('-');
    const std::optional<unsigned> first = CpuNumber(part.substr(0, dash));
    const std::optional<unsigned> last =
        dash == std::string_view::npos ? first : CpuNumber(part.substr(dash + 1));
    if (!first || !last || *first > *last) {
      return absl::InvalidArgumentError("expected a list of CPUs such as \"2-5,8\"");
    }
    if (*last >= named.size()) {
      return absl::InvalidArgumentError("there is no CPU " + std::to_string(*last));
    }
    for (unsigned cpu = *first; cpu <= *last; ++cpu) {
      if (named[cpu]) {
        return absl::InvalidArgumentError("CPU " + std::to_string(cpu) + " is named twice");
      }
      named[cpu] = true;
      cpus.push_back(static_cast<int>(cpu));
    }
  }
  return cpus;
}

std::string FormatCpuList(std::span<const int> cpus) {
  std::string text;
  for (size_t first = 0; first < cpus.size();) {
    size_t last = first;
    while (last + 1 < cpus.size() && cpus[last + 1] == cpus[last] + 1) ++last;
    if (first != 0) text += ',';
    text += std::to_string(cpus[first]);
    if (last != first) text.append("-").append(std::to_string(cpus[last]));
    first = last + 1;
  }
  return text;
}

}  // namespace martlet::base
