#include "mqtt/sparkplug.h"

#include <algorithm>

#include "base/varint.h"

namespace martlet::mqtt {
namespace {

// Removes one field of a protocol buffer from the front.
bool TakeProtobufField(std::string_view& rest, uint64_t& tag) {
  uint64_t bytes = 0;
  if (!base::TakeUvarint(rest, tag)) return false;
  switch (tag & 7U) {
    case 0:
      return base::TakeUvarint(rest, bytes);
    case 1:
      bytes = 8;
      break;
    case 2:
      if (!base::TakeUvarint(rest, bytes)) return false;
      break;
    case 5:
      bytes = 4;
      break;
    default:
      return false;
  }
  if (bytes > rest.size()) return false;
  rest.remove_prefix(bytes);
  return true;
}

}  // namespace

// spBv1.0/{group}/{type}/{edge node}[/{device}]
Sparkplug SparkplugKindOf(std::string_view subject) {
  if (!subject.starts_with(kSparkplugPrefix)) return Sparkplug::kOther;
  subject.remove_prefix(kSparkplugPrefix.size());
  const auto dots = std::ranges::count(subject, '.');
  if (dots < 2 || dots > 3) return Sparkplug::kOther;
  subject.remove_prefix(subject.find('.') + 1);
  const std::string_view type = subject.substr(0, subject.find('.'));
  if (type == "NBIRTH" || type == "DBIRTH") return Sparkplug::kBirth;
  return type == "NDEATH" || type == "DDEATH" ? Sparkplug::kDeath : Sparkplug::kOther;
}

std::string WithSparkplugTimestamp(std::string_view payload, int64_t now_ms) {
  constexpr uint64_t kTimestampTag = 1U << 3U;  // field 1, a varint
  std::string stamped(1, static_cast<char>(kTimestampTag));
  base::AppendUvarint(static_cast<uint64_t>(now_ms), stamped);
  for (std::string_view rest = payload; !rest.empty();) {
    const std::string_view from = rest;
    uint64_t tag = 0;
    if (!TakeProtobufField(rest, tag)) return std::string(payload);
    if (tag != kTimestampTag) stamped += from.substr(0, from.size() - rest.size());
  }
  return stamped;
}

}  // namespace martlet::mqtt
