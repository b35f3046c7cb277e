#include "bucket/location.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <absl/status/status.h>
#include <absl/strings/ascii.h>

namespace martlet::bucket {
namespace {

bool HasOnly(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           punctuation.find(c) != punctuation.npos;
  });
}

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

bool IsEndpoint(std::string_view url) {
  if (!TakePrefix(url, "https://") && !TakePrefix(url, "http://")) return false;
  if (url.ends_with('/')) url.remove_suffix(1);
  return !url.empty() && HasOnly(url, "-_.:[]");
}

absl::Status BadBlock(const std::string& text) {
  return absl::InvalidArgumentError("jetstream offload " + text);
}

}  // namespace

absl::StatusOr<Location> ParseLocation(const OffloadOptions& options) {
  constexpr int64_t kCacheBytesMin = int64_t{4} << 20;
  if (options.cache_bytes < kCacheBytesMin) return BadBlock("cache must be at least 4MB");
  const std::string url = options.url + (options.url.ends_with('/') ? "" : "/");
  std::string_view rest = url;
  if (TakePrefix(rest, "file:///")) {
    if (!(options.endpoint + options.region + options.credentials_file + options.ca_file).empty())
      return BadBlock("endpoint, region, credentials_file and ca_file require an s3:// url");
    return Location{{}, "/" + std::string(rest)};
  }
  if (!TakePrefix(rest, "s3://") || rest.empty() || rest.front() == '/')
    return BadBlock("url must be s3://BUCKET/PREFIX or file:///DIRECTORY");
  // Versions of libcurl differ in how they encode a path for its signature.
  if (!HasOnly(rest, "-_./") || rest.find("//") != rest.npos || rest.find("./") != rest.npos)
    return BadBlock(
        "url may have only letters, digits, '-', '_' and inner dots between its slashes");
  if (!options.endpoint.empty() && !IsEndpoint(options.endpoint))
    return BadBlock("endpoint must be https://HOST[:PORT] or http://HOST[:PORT]");
  if (!options.ca_file.empty() && options.endpoint.starts_with("http://"))
    return BadBlock("ca_file requires an https:// endpoint");
  if (!HasOnly(options.region, "-_")) return BadBlock("region must be a name such as eu-west-1");
  const size_t slash = rest.find('/');
  return Location{std::string(rest.substr(0, slash)), std::string(rest.substr(slash + 1))};
}

std::string BucketUrl(std::string endpoint, const std::string& region, const std::string& bucket) {
  if (endpoint.ends_with('/')) endpoint.pop_back();
  if (!endpoint.empty()) return endpoint + "/" + bucket;
  const std::string host = "s3." + region + ".amazonaws.com";
  // A wildcard certificate covers no name with a further dot.
  return bucket.find('.') == bucket.npos ? "https://" + bucket + "." + host
                                         : "https://" + host + "/" + bucket;
}

}  // namespace martlet::bucket
