#include "bucket/s3_responses.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>

#include "json/reader.h"

namespace martlet::bucket {
namespace {

// The text of the next element of that name, behind which `xml` then begins. The few that are
// needed have neither attributes nor children.
std::optional<std::string> TakeElement(std::string_view& xml, const std::string& name) {
  const size_t begin = xml.find("<" + name + ">");
  const size_t end = xml.find("</" + name + ">", begin);
  if (end == xml.npos) return std::nullopt;
  const std::string text(xml.substr(0, end).substr(begin + name.size() + 2));
  xml.remove_prefix(end);
  return absl::StrReplaceAll(
      text, {{"&amp;", "&"}, {"&lt;", "<"}, {"&gt;", ">"}, {"&quot;", "\""}, {"&apos;", "'"}});
}

bool IsExpiry(const std::string& code) {
  return code.starts_with("ExpiredToken") || code == "TokenRefreshRequired";
}

const char* HintFor(int64_t http_status, const std::string& code) {
  if (code == "RequestTimeTooSkewed") return "; set this host's clock";
  if (code == "InvalidObjectState") return "; restore the object from its archive tier";
  if (IsExpiry(code)) return "; renew the credentials";
  if (code == "AuthorizationHeaderMalformed" || http_status / 100 == 3)
    return "; check region and endpoint";
  return http_status == 403 ? "; check the credentials and the bucket's policy" : "";
}

// The service's own words, as one printable line. A service may repeat the request's token.
std::string Explanation(std::string_view body, const std::string& secret) {
  constexpr size_t kMessageBytesMax = 400;
  constexpr size_t kIdBytesMax = 64;
  const auto element = [&](const char* name, size_t bytes_max) {
    std::string text = FirstElement(body, name);
    // The services for credentials answer in JSON.
    (void)json::ReadObject(body, [&](std::string_view key, const json::Value& value) {
      if (json::NameMatches(key, absl::AsciiStrToLower(name))) text = value.text;
    });
    if (!secret.empty()) absl::StrReplaceAll({{secret, "[REDACTED]"}}, &text);
    text.resize(std::min(text.size(), bytes_max));
    std::ranges::replace_if(
        text, [](char c) { return c < ' ' || c > '~'; }, ' ');
    return text;
  };
  const std::string message = element("Message", kMessageBytesMax);
  const std::string id = element("RequestId", kIdBytesMax);
  return (message.empty() ? "" : ": " + message) + (id.empty() ? "" : " (request " + id + ")");
}

}  // namespace

std::string FirstElement(std::string_view xml, const std::string& name) {
  return TakeElement(xml, name).value_or("");
}

std::optional<ListPage> ParseListPage(std::string_view xml) {
  const std::string truncated = FirstElement(xml, "IsTruncated");
  ListPage page;
  if (truncated == "true") page.next_token = FirstElement(xml, "NextContinuationToken");
  if (xml.find("</ListBucketResult>") == xml.npos ||
      (truncated != "false" && page.next_token.empty()))
    return std::nullopt;
  constexpr std::string_view kFolder = "<CommonPrefixes>";
  for (std::string_view rest = xml; rest.find(kFolder) != rest.npos;) {
    rest.remove_prefix(rest.find(kFolder) + kFolder.size());
    std::optional<std::string> folder = TakeElement(rest, "Prefix");
    if (!folder) return std::nullopt;
    page.keys.push_back(*std::move(folder));
  }
  while (std::optional<std::string> key = TakeElement(xml, "Key"))
    page.keys.push_back(*std::move(key));
  return page;
}

absl::Status StatusOfResponse(int64_t http_status, std::string_view body,
                              const std::string& secret) {
  constexpr size_t kCodeBytesMax = 64;
  constexpr std::array<int64_t, 6> kTransient = {408, 429, 500, 502, 503, 504};
  constexpr auto kTransientCodes = std::to_array<std::string_view>(
      {"RequestTimeout", "SlowDown", "Throttling", "ThrottlingException", "KMSThrottlingException",
       "IDPCommunicationError", "InvalidIdentityToken", "ConditionalRequestConflict"});
  if (http_status / 100 == 2) return absl::OkStatus();
  std::string code = FirstElement(body, "Code").substr(0, kCodeBytesMax);
  std::erase_if(code, [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)); });
  const std::string text = absl::StrCat("HTTP ", http_status, code.empty() ? "" : " ", code,
                                        Explanation(body, secret), HintFor(http_status, code));
  if (std::ranges::count(kTransient, http_status) > 0 ||
      std::ranges::count(kTransientCodes, code) > 0)
    return absl::UnavailableError(text);
  if (http_status == 412) return absl::AbortedError(text);
  if (http_status == 501) return absl::UnimplementedError(text);
  if (http_status == 416) return absl::DataLossError("the object is truncated");
  if (IsExpiry(code)) return absl::UnauthenticatedError(text);
  return code == "NoSuchKey" ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
}

}  // namespace martlet::bucket
