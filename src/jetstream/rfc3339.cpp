#include "jetstream/rfc3339.h"

#include <algorithm>
#include <string>

#include <absl/time/time.h>

#include "base/go_text.h"

namespace martlet::jetstream {
namespace {

// In `form`, a 0 stands for any digit.
bool HasForm(std::string_view text, std::string_view form) {
  return std::ranges::equal(text, form, [](char c, char wanted) {
    return wanted == '0' ? base::IsDigit(c) : c == wanted;
  });
}

// Abseil's own offsets end at 23:59, and Go's at 24:60.
std::optional<absl::Duration> ZoneOffset(std::string_view zone) {
  if (zone == "Z") return absl::ZeroDuration();
  if (!HasForm(zone, "+00:00") && !HasForm(zone, "-00:00")) return std::nullopt;
  const auto number = [zone](size_t at) { return 10 * (zone[at] - '0') + (zone[at + 1] - '0'); };
  if (number(1) > 24 || number(4) > 60) return std::nullopt;
  const absl::Duration offset = absl::Hours(number(1)) + absl::Minutes(number(4));
  return zone.front() == '+' ? offset : -offset;
}

}  // namespace

std::optional<int64_t> ParseTime(std::string_view text) {
  // Unlike Go, Abseil accepts blanks, other widths, a leap second and "infinite-future".
  constexpr std::string_view kForm = "0000-00-00T00:00:00";
  constexpr size_t kSecondsAt = kForm.size() - 2;
  if (!HasForm(text.substr(0, kForm.size()), kForm) || text[kSecondsAt] > '5') return std::nullopt;
  const size_t zone_at = text.find_first_not_of(".0123456789", kForm.size());
  if (zone_at == text.npos) return std::nullopt;
  const std::optional<absl::Duration> offset = ZoneOffset(text.substr(zone_at));
  absl::Time time;
  const std::string local(text.substr(0, zone_at));
  if (!offset || !absl::ParseTime("%Y-%m-%dT%H:%M:%E*S", local, &time, nullptr)) {
    return std::nullopt;
  }
  return absl::ToUnixNanos(time - *offset);  // saturates
}

}  // namespace martlet::jetstream
