#include "auth/connect_limits.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <charconv>
#include <unistd.h>

#include <absl/time/time.h>

#include "base/go_text.h"

namespace martlet::auth {
namespace {

// An IPv4 address is kept as mapped into IPv6.
struct Network {
  std::array<uint8_t, 16> bytes{};
  int bits = 128;

  bool is_ipv4() const {
    constexpr std::array<uint8_t, 12> kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
    return bits >= 96 && std::equal(kMapped.begin(), kMapped.end(), bytes.begin());
  }
};

std::optional<int> ParseUpTo(std::string_view digits, int max) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  const bool is_whole = error == std::errc() && end == digits.data() + digits.size();
  if (!is_whole || number > static_cast<unsigned>(max)) return std::nullopt;
  return static_cast<int>(number);
}

std::optional<Network> ParseHost(std::string_view text) {
  const std::string full = (text.find(':') == text.npos ? "::ffff:" : "") + std::string(text);
  Network host;
  if (text.find('\0') != text.npos || ::inet_pton(AF_INET6, full.c_str(), host.bytes.data()) != 1 ||
      text.find_first_of(".:") == text.npos) {
    return std::nullopt;
  }
  return host;
}

std::optional<Network> ParseNetwork(std::string_view text) {
  const size_t slash = text.find('/');
  if (slash == text.npos) return std::nullopt;
  const int width = text.find(':') == text.npos ? 32 : 128;
  std::optional<Network> network = ParseHost(text.substr(0, slash));
  const std::optional<int> bits = ParseUpTo(text.substr(slash + 1), width);
  if (!network || !bits) return std::nullopt;
  network->bits = 128 - width + *bits;
  return network;
}

// The hour may have one digit.
std::optional<int> ParseTimeOfDay(std::string_view text) {
  if (text.size() != 7 && text.size() != 8) return std::nullopt;
  const size_t colon = text.size() - 6;
  const auto hours = ParseUpTo(text.substr(0, colon), 23);
  const auto minutes = ParseUpTo(text.substr(colon + 1, 2), 59);
  const auto seconds = ParseUpTo(text.substr(colon + 4), 59);
  if (text[colon] != ':' || text[colon + 3] != ':' || !hours || !minutes || !seconds) {
    return std::nullopt;
  }
  return *hours * 3600 + *minutes * 60 + *seconds;
}

// Abseil remembers each name for good, also an unknown one. So it gets only those of the database,
// in their one spelling.
bool FindZone(const std::string& name, absl::TimeZone& zone) {
  if (name.empty() || name == "Local") return absl::LoadTimeZone("localtime", &zone);
  if (name == "UTC") return absl::LoadTimeZone(name, &zone);
  const bool is_plain = std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '/' ||
           c == '_' || c == '-' || c == '+';
  });
  return is_plain && name.front() != '/' && name.find("//") == name.npos &&
         ::access(("/usr/share/zoneinfo/" + name).c_str(), R_OK) == 0 &&
         absl::LoadTimeZone(name, &zone);
}

}  // namespace

bool IsNetwork(std::string_view text) { return ParseNetwork(text).has_value(); }

bool IsInNetwork(std::string_view address, std::string_view network) {
  const std::optional<Network> host = ParseHost(address);
  const std::optional<Network> range = ParseNetwork(network);
  if (!host || !range || host->is_ipv4() != range->is_ipv4()) return false;
  for (int bit = 0; bit < range->bits; ++bit) {
    const auto byte = static_cast<size_t>(bit / 8);
    if (((host->bytes[byte] ^ range->bytes[byte]) & (0x80 >> bit % 8)) != 0) return false;
  }
  return true;
}

std::optional<TimeWindow> ParseTimeWindow(std::string_view start, std::string_view end) {
  const std::optional<int> from = ParseTimeOfDay(start);
  const std::optional<int> to = ParseTimeOfDay(end);
  if (!from || !to) return std::nullopt;
  return TimeWindow{*from, *to};
}

absl::StatusOr<int64_t> EndOfOpenWindow(const std::vector<TimeWindow>& windows,
                                        const std::string& zone, int64_t now) {
  absl::TimeZone place;
  // A host without /etc/localtime runs on UTC, which a failed load leaves behind.
  if (!FindZone(zone, place) && !zone.empty()) {
    return absl::InvalidArgumentError("unknown time zone " + base::GoQuote(zone));
  }
  const absl::CivilDay today = absl::ToCivilDay(absl::FromUnixSeconds(now), place);
  const auto at = [&](absl::CivilDay day, int seconds) {
    return absl::ToUnixSeconds(absl::FromCivil(absl::CivilSecond(day) + seconds, place));
  };
  int64_t latest = 0;
  for (const TimeWindow& window : windows) {
    for (const absl::CivilDay day : {today - 1, today}) {
      const int64_t end = at(window.end < window.start ? day + 1 : day, window.end);
      if (at(day, window.start) <= now && now < end) latest = std::max(latest, end);
    }
  }
  return latest;
}

}  // namespace martlet::auth
