#include "jetstream/consumer/queue_settings.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"
#include "jetstream/headers.h"
#include "jetstream/own_metadata.h"
#include "s2/crc32c.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// Calls `take` for each item between commas, without its blanks, until that returns false.
template <class Take>
bool ReadItems(std::string_view text, Take&& take) {
  for (size_t begin = 0; begin <= text.size();) {
    const size_t end = std::min(text.find(',', begin), text.size());
    if (!take(base::Trim(text.substr(begin, end - begin)))) return false;
    begin = end + 1;
  }
  return true;
}

bool ReadCount(std::string_view text, size_t most, size_t& count) {
  const auto read = std::from_chars(text.data(), text.data() + text.size(), count);
  return read.ec == std::errc() && read.ptr == text.data() + text.size() && count >= 1 &&
         count <= most;
}

bool ReadKeyRule(std::string_view text, KeyRule& rule) {
  constexpr std::string_view kHeader = "header:";
  constexpr std::string_view kTokens = "tokens:";
  constexpr size_t kTokenMax = 256;
  constexpr size_t kHeaderBytesMax = 256;
  if (text.starts_with(kHeader)) {
    rule.header = base::Trim(text.substr(kHeader.size()));
    return !rule.header.empty() && rule.header.size() <= kHeaderBytesMax &&
           std::ranges::all_of(rule.header, [](char c) { return c > ' ' && c <= '~' && c != ':'; });
  }
  if (!text.starts_with(kTokens)) return text == "subject";
  const bool is_valid = ReadItems(text.substr(kTokens.size()), [&](std::string_view item) {
    return ReadCount(item, kTokenMax, rule.tokens.emplace_back());
  });
  std::ranges::sort(rule.tokens);
  return is_valid && std::ranges::adjacent_find(rule.tokens) == rule.tokens.end();
}

bool ReadCauses(std::string_view text, QueueSettings& settings) {
  return ReadItems(text, [&](std::string_view item) {
    settings.copies_exhausted |= item == "max_deliver";
    settings.copies_terminated |= item == "term";
    return item == "max_deliver" || item == "term";
  });
}

}  // namespace

std::string_view KeyRule::TextOf(std::string_view subject, std::string_view headers,
                                 std::string& buffer) const {
  if (reads_headers()) return base::Trim(HeaderOf(headers, header));
  if (tokens.empty()) return subject;
  buffer.clear();
  size_t number = 0;
  auto wanted = tokens.begin();
  subject::ForEachToken(subject, [&](std::string_view token) {
    if (++number != *wanted) return true;
    if (wanted != tokens.begin()) buffer += '.';
    buffer += token;
    return ++wanted != tokens.end();
  });
  return wanted == tokens.end() ? std::string_view(buffer) : std::string_view();
}

KeyHash HashOfKey(std::string_view text) {
  return text.empty() ? kNoKey : std::max<KeyHash>(s2::ExtendCrc32c(0, text), kNoKey + 1);
}

std::string_view QueueSettings::AddedTo(const QueueSettings& before) const {
  if (order && !before.order) return kOrderByKey;
  return has_dead_letters() && !before.has_dead_letters() ? kDeadLetterKey : "";
}

std::string ReadQueueSettings(const ConsumerConfig& config, QueueSettings& settings) {
  settings = {};
  const auto value_of = [&](const char* key) -> std::optional<std::string_view> {
    const auto found = config.metadata.find(key);
    if (found == config.metadata.end()) return std::nullopt;
    return base::Trim(found->second);
  };
  if (const auto text = value_of(kOrderByKey);
      text && !ReadKeyRule(*text, settings.order.emplace()))
    return BadMetadataValue(
        kOrderByKey, *text,
        "subject, header:NAME, or tokens:N[,N...] with different numbers from 1 to 256");
  if (const auto text = value_of(kOrderWindowKey)) {
    if (!ReadCount(*text, QueueSettings::kWindowMax, settings.window)) {
      return BadMetadataValue(kOrderWindowKey, *text,
                              "a number from 1 to " + std::to_string(QueueSettings::kWindowMax));
    }
    if (!settings.order) return std::string(kOrderWindowKey) + " requires " + kOrderByKey;
  }
  if (const auto text = value_of(kDeadLetterKey); text && !ReadCauses(*text, settings))
    return BadMetadataValue(kDeadLetterKey, *text, "max_deliver, term, or both with a comma");
  const std::string feature(settings.AddedTo({}));
  if (feature.empty()) return {};
  if (config.ack_policy != AckPolicy::kExplicit) return feature + " requires ack policy explicit";
  return IsForFollower(config) ? feature + " is not for the consumer of a mirror or source" : "";
}

}  // namespace martlet::jetstream
