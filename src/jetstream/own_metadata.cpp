#include "jetstream/own_metadata.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream_config.h"
#include "proto/trace_headers.h"

namespace martlet::jetstream {
namespace {

constexpr size_t kQuotedBytesMax = 128;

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

}  // namespace martlet::jetstream
