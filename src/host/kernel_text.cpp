#include "host/kernel_text.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>

#include "base/cpu_list.h"

namespace martlet::host {

Texts Split(std::string_view text, std::string_view separators) {
  Texts pieces;
  for (size_t at = 0; (at = text.find_first_not_of(separators, at)) != text.npos;) {
    at += pieces.emplace_back(text.substr(at, text.find_first_of(separators, at) - at)).size();
  }
  return pieces;
}

bool IsPlainName(std::string_view text) {
  return !text.empty() && text.size() <= 64 && text[0] != '.' &&
         std::ranges::all_of(text, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.';
         });
}

std::optional<int64_t> ParseNumber(std::string_view text, int base) {
  int64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, base);
  if (error != std::errc() || stop != end || number < -1 || number > int64_t{1} << 53) return {};
  return number;
}

std::string SelectedChoice(const std::string& text) {
  const size_t open = text.find('[');
  const size_t close = text.find(']', open);
  return close == text.npos ? text : text.substr(open + 1, close - open - 1);
}

std::optional<Cpus> ParseCpuMask(std::string_view text) {
  const Texts groups = Split(text, ",");
  if (groups.empty() || groups.size() > (base::kCpuNumberMax + 1) / 32) return {};
  Cpus cpus;
  int first = 0;
  for (auto group = groups.rbegin(); group != groups.rend(); ++group, first += 32) {
    const int64_t bits = ParseNumber(*group, 16).value_or(-1);
    if (bits < 0 || group->size() > 8) return {};
    for (int bit = 0; bit < 32; ++bit) {
      if ((bits >> bit & 1) != 0) cpus.push_back(first + bit);
    }
  }
  return cpus;
}

std::string FormatCpuMask(const Cpus& cpus) {
  std::vector<uint32_t> groups(1);
  for (const int cpu : cpus) {
    const auto group = static_cast<size_t>(cpu / 32);
    if (group >= groups.size()) groups.resize(group + 1);
    groups[group] |= 1U << (cpu % 32);
  }
  std::string text = absl::StrCat(absl::Hex(groups.back()));
  for (size_t i = groups.size() - 1; i-- > 0;)
    absl::StrAppend(&text, ",", absl::Hex(groups[i], absl::kZeroPad8));
  return text;
}

bool Contains(const Cpus& cpus, int cpu) { return std::ranges::find(cpus, cpu) != cpus.end(); }

Cpus Without(Cpus cpus, const Cpus& others) {
  std::erase_if(cpus, [&](int cpu) { return Contains(others, cpu); });
  return cpus;
}

Cpus Shared(const Cpus& cpus, const Cpus& others) { return Without(cpus, Without(cpus, others)); }

}  // namespace martlet::host
