#include "jetstream/stream/schedule.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <vector>

#include <absl/time/civil_time.h>
#include <absl/time/time.h>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "jetstream/deadline.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/settings.h"

namespace martlet::jetstream {
namespace {

using Names = std::array<std::string_view, 12>;

// What a field of a pattern may have. Names count from `min`.
struct FieldRange {
  uint32_t min;
  uint32_t max;
  Names names;
};
constexpr std::array<FieldRange, 6> kFields = {{
    {0, 59, {}},
    {0, 59, {}},
    {0, 23, {}},
    {1, 31, {}},
    {1, 12, {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}},
    {0, 6, {"sun", "mon", "tue", "wed", "thu", "fri", "sat"}},
}};

// The values of a field as bits.
struct CronField {
  uint64_t values = 0;
  bool is_open = false;  // a star stands in it

  bool Has(int value) const { return (values >> static_cast<uint32_t>(value) & 1U) != 0; }
};
using CronPattern = std::array<CronField, 6>;

std::vector<std::string_view> Split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (;;) {
    const size_t end = text.find(separator);
    parts.push_back(text.substr(0, end));
    if (end == text.npos) return parts;
    text.remove_prefix(end + 1);
  }
}

std::optional<uint32_t> ReadValue(std::string_view text, const FieldRange& range) {
  for (size_t i = 0; i < range.names.size(); ++i) {
    if (!text.empty() && base::EqualNoCase(text, range.names[i])) {
      return range.min + static_cast<uint32_t>(i);
    }
  }
  const auto number = base::ParseGoInt(text);
  if (!number || *number < 0 || *number > range.max) return std::nullopt;
  return static_cast<uint32_t>(*number);
}

// "5", "1-5", "*", each with "/2" behind it.
bool AddValues(std::string_view text, const FieldRange& range, CronField& field) {
  const std::vector<std::string_view> parts = Split(text, '/');
  const std::vector<std::string_view> ends = Split(parts[0], '-');
  if (parts.size() > 2 || ends.size() > 2) return false;
  uint32_t first = range.min;
  uint32_t last = range.max;
  const bool is_star = ends[0] == "*" || ends[0] == "?";
  if (!is_star) {
    const auto from = ReadValue(ends[0], range);
    const auto to = ends.size() == 2 ? ReadValue(ends[1], range) : from;
    if (!from || !to) return false;
    first = *from;
    last = ends.size() == 1 && parts.size() == 2 ? range.max : *to;
  }
  int64_t step = 1;
  if (parts.size() == 2) {
    const auto number = base::ParseGoInt(parts[1]);
    if (!number || *number <= 0) return false;
    step = std::min<int64_t>(*number, 64);
  }
  if (first < range.min || first > last) return false;
  for (int64_t value = first; value <= last; value += step) field.values |= uint64_t{1} << value;
  field.is_open |= is_star && step == 1;
  return true;
}

std::optional<CronPattern> ReadPattern(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kWords = {{
      {"@yearly", "0 0 0 1 1 *"},
      {"@annually", "0 0 0 1 1 *"},
      {"@monthly", "0 0 0 1 * *"},
      {"@weekly", "0 0 0 * * 0"},
      {"@daily", "0 0 0 * * *"},
      {"@midnight", "0 0 0 * * *"},
      {"@hourly", "0 0 * * * *"},
  }};
  for (const auto& [word, pattern] : kWords) {
    if (text == word) text = pattern;
  }
  std::vector<std::string_view> fields = Split(text, ' ');
  std::erase(fields, std::string_view());
  CronPattern pattern;
  if (fields.size() != pattern.size()) return std::nullopt;
  for (size_t i = 0; i < pattern.size(); ++i) {
    for (const std::string_view part : Split(fields[i], ',')) {
      if (!part.empty() && !AddValues(part, kFields[i], pattern[i])) return std::nullopt;
    }
  }
  return pattern;
}

bool MatchesDay(const CronPattern& pattern, absl::CivilDay day) {
  const bool of_month = pattern[3].Has(day.day());
  // The other one begins with Monday.
  const bool of_week = pattern[5].Has((static_cast<int>(absl::GetWeekday(day)) + 1) % 7);
  return pattern[3].is_open || pattern[5].is_open ? of_month && of_week : of_month || of_week;
}

// The first matching second behind `from`. From the largest unit to the smallest, whatever does not
// match is passed over as a whole.
std::optional<int64_t> NextMatch(const CronPattern& pattern, const absl::TimeZone& zone,
                                 int64_t from_s) {
  constexpr int kYearsMax = 5;
  absl::Time at = absl::FromUnixSeconds(from_s + 1);
  const int64_t year_max = zone.At(at).cs.year() + kYearsMax;
  for (;;) {
    const absl::CivilSecond local = zone.At(at).cs;
    if (local.year() > year_max) return std::nullopt;
    if (!pattern[4].Has(local.month())) {
      at = absl::FromCivil(absl::CivilMonth(local) + 1, zone);
    } else if (!MatchesDay(pattern, absl::CivilDay(local))) {
      at = absl::FromCivil(absl::CivilDay(local) + 1, zone);
    } else if (!pattern[2].Has(local.hour())) {
      at += absl::Seconds(3600 - local.minute() * 60 - local.second());
    } else if (!pattern[1].Has(local.minute())) {
      at += absl::Seconds(60 - local.second());
    } else if (!pattern[0].Has(local.second())) {
      at += absl::Seconds(1);
    } else {
      return absl::ToUnixSeconds(at);
    }
  }
}

int64_t RoundedSecond(int64_t time_ns) { return (time_ns + kSecondNs / 2) / kSecondNs; }

// Names only: the library would take paths as well.
bool LoadZone(std::string_view name, absl::TimeZone& zone) {
  if (name == "UTC") return true;
  const bool is_name = !name.empty() && name.front() != '/' && name.find("..") == name.npos &&
                       name.find(':') == name.npos && !name.starts_with("Fixed/");
  return is_name && absl::LoadTimeZone(name == "Local" ? "localtime" : std::string(name), &zone);
}

}  // namespace

std::optional<Firing> NextFiring(std::string_view headers, int64_t from_ns, int64_t now_ns,
                                 ApiError& error) {
  absl::TimeZone zone = absl::UTCTimeZone();
  const bool has_zone = headers.find("\r\nNats-Schedule-Time-Zone:") != headers.npos;
  if (has_zone && !LoadZone(HeaderOf(headers, "Nats-Schedule-Time-Zone"), zone)) {
    error = {10223, "message schedules time zone is invalid"};
    return std::nullopt;
  }
  const ApiError invalid = {10189, "message schedules pattern is invalid"};
  std::string_view text = HeaderOf(headers, "Nats-Schedule");
  const bool is_once = text.starts_with("@at ");
  if (is_once || text.starts_with("@every ")) {
    error = invalid;
    if (has_zone) return std::nullopt;
    text.remove_prefix(text.find(' ') + 1);
    if (is_once) {
      const std::optional<int64_t> time = ParseTime(text);
      if (!time) return std::nullopt;
      error = {};
      return Firing{*time, false};
    }
    const auto interval = base::ParseGoDuration(text);
    if (!interval.ok() || interval->count() < kSecondNs) return std::nullopt;
    error = {};
    int64_t next = After(RoundedSecond(from_ns) * kSecondNs, interval->count());
    if (next < now_ns) next = After(RoundedSecond(now_ns) * kSecondNs, interval->count());
    return Firing{next, true};
  }
  const std::optional<CronPattern> pattern = ReadPattern(text);
  std::optional<int64_t> next;
  if (pattern) next = NextMatch(*pattern, zone, from_ns / kSecondNs);
  if (next && *next * kSecondNs < now_ns) next = NextMatch(*pattern, zone, RoundedSecond(now_ns));
  if (next) return Firing{*next * kSecondNs, true};
  error = invalid;
  return std::nullopt;
}

void Schedules::Set(const std::string& subject, Entry entry) {
  Remove(subject);
  entries_[subject] = entry;
  due_.emplace(entry.due_ns, subject);
}

const Schedules::Entry* Schedules::Find(std::string_view subject) const {
  const auto known = entries_.find(subject);
  return known == entries_.end() ? nullptr : &known->second;
}

void Schedules::Remove(std::string_view subject) {
  const auto known = entries_.find(subject);
  if (known == entries_.end()) return;
  due_.erase({known->second.due_ns, known->first});
  entries_.erase(known);
}

}  // namespace martlet::jetstream
