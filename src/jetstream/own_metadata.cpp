#include "jetstream/own_metadata.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/go_text.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream_config.h"
#include "proto/trace_headers.h"

namespace martlet::jetstream {
namespace {

constexpr size_t kQuotedBytesMax = 128;

// A recall is a task that ends, so its key is not among them.
constexpr std::array kPinnableKeys = {kOrderByKey, kOrderWindowKey, kDeadLetterKey,
                                      kOffloadAfterKey};

std::string EndedKeyOf(std::string_view key) { return std::string(kEndedPrefix).append(key); }

// Null: it has no such key.
const std::string* MetadataValue(const Metadata& metadata, const std::string& key) {
  const auto found = metadata.find(key);
  return found == metadata.end() ? nullptr : &found->second;
}

}  // namespace

const char* ActiveKeyFor(std::string_view request_headers) {
  // An import can give the request a subject by which the client's server does not know it.
  const std::string_view importer = HeaderOf(request_headers, kRequestInfoHeader);
  const bool is_java = HeaderOf(request_headers, proto::kLanguageHeader) == "java" ||
                       importer.find(R"("lang":"java")") != importer.npos;
  return is_java ? kActiveKeyForJava : kActiveKey;
}

std::string CheckOwnKeys(const Metadata& metadata, std::initializer_list<std::string_view> known,
                         const Metadata* stored) {
  constexpr const char* kPrefix = "martlet.";
  for (auto one = metadata.lower_bound(kPrefix);
       one != metadata.end() && one->first.starts_with(kPrefix); ++one) {
    const std::string& key = one->first;
    if (key == kPinnedKey && one->second != "true" && one->second != "false")
      return BadMetadataValue(key, one->second, "true or false");
    if (key == kActiveKey || key.starts_with("martlet.migrate.") ||
        std::ranges::find(known, key) != known.end() ||
        (stored != nullptr && stored->contains(key)))
      continue;
    std::string text = "unknown metadata key " + base::GoQuote(key.substr(0, kQuotedBytesMax));
    if (*known.begin() == kOffloadAfterKey) text += " for a stream";
    std::string_view separator = "; there are ";
    for (const std::string_view name : known) text.append(std::exchange(separator, ", ")) += name;
    return text;
  }
  return {};
}

std::string BadMetadataValue(std::string_view key, std::string_view value,
                             std::string_view expected) {
  return "invalid " + std::string(key) + " " + base::GoQuote(value.substr(0, kQuotedBytesMax)) +
         ": expected " + std::string(expected);
}

void KeepPinnedSettings(const Metadata& stored, Metadata& wanted) {
  EraseEndedSettings(wanted);
  const std::string* const stored_pin = MetadataValue(stored, kPinnedKey);
  if (stored_pin != nullptr && *stored_pin == "true") wanted.try_emplace(kPinnedKey, "true");
  const std::string* const pin = MetadataValue(wanted, kPinnedKey);
  if (pin != nullptr && *pin == "false") return;
  const bool is_pinned = pin != nullptr && *pin == "true";
  for (const std::string_view key : kPinnableKeys) {
    const std::string name(key);
    if (wanted.contains(name) || (key == kOffloadAfterKey && wanted.contains(kOffloadRecallKey)))
      continue;
    const std::string* value = MetadataValue(stored, name);
    if (value != nullptr && is_pinned) {
      wanted[name] = *value;
      continue;
    }
    if (value == nullptr) value = MetadataValue(stored, EndedKeyOf(key));
    // Without its window, order per key goes on with the default one.
    if (value != nullptr && key != kOrderWindowKey) wanted[EndedKeyOf(key)] = *value;
  }
}

std::string EndedSettings(const Metadata& metadata) {
  std::string text;
  for (auto one = metadata.lower_bound(std::string(kEndedPrefix));
       one != metadata.end() && one->first.starts_with(kEndedPrefix); ++one) {
    if (!text.empty()) text += ", ";
    text.append(one->first, kEndedPrefix.size()).append("=").append(one->second);
  }
  return text;
}

void EraseEndedSettings(Metadata& metadata) {
  std::erase_if(metadata, [](const auto& one) { return one.first.starts_with(kEndedPrefix); });
}

}  // namespace martlet::jetstream
