#include "bucket/role_protocol.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cstddef>
#include <utility>

#include <absl/status/status.h>
#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/time/time.h>

#include "bucket/location.h"
#include "bucket/s3_responses.h"
#include "json/reader.h"

namespace martlet::bucket {
namespace {

// Keys may come without TLS only from this host, or from the agents of ECS and EKS.
bool IsContainerUrl(std::string_view url) {
  constexpr std::string_view kPlain = "http://";
  constexpr auto kHosts = std::to_array<std::string_view>(
      {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"});
  if (!url.starts_with(kPlain)) return url.starts_with("https://");
  url.remove_prefix(kPlain.size());
  std::string_view host = url.substr(0, url.find('/'));
  if (const size_t colon = host.find_last_not_of("0123456789");
      colon != host.npos && host[colon] == ':')
    host = host.substr(0, colon);
  in_addr address = {};
  const bool is_loopback =
      ::inet_pton(AF_INET, std::string(host).c_str(), &address) == 1 && host.starts_with("127.");
  return is_loopback || std::ranges::count(kHosts, host) > 0;
}

// Such as those for FIPS or in a VPC. AWS also names its customers' machines and load balancers.
bool IsAwsS3(std::string_view endpoint) {
  endpoint.remove_prefix(endpoint.find("//") + 2);
  const std::string host =
      "." + absl::AsciiStrToLower(std::string(endpoint.substr(0, endpoint.find_first_of(":/"))));
  return (host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn")) &&
         (host.contains(".s3.") || host.contains(".s3-")) && !host.contains(".elb.");
}

std::string FirstOf(const std::string& one, const std::string& other) {
  return one.empty() ? other : one;
}

absl::StatusOr<RoleSource> InstanceSource(Environment variable) {
  if (absl::EqualsIgnoreCase(variable("AWS_EC2_METADATA_DISABLED"), "true"))
    return absl::UnauthenticatedError("instance_role is set, but so is AWS_EC2_METADATA_DISABLED");
  const bool is_ipv6 =
      absl::EqualsIgnoreCase(variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"), "IPv6");
  std::string url = FirstOf(variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                            is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254");
  if (url.ends_with('/')) url.pop_back();
  return RoleSource{.kind = RoleSource::Kind::kInstance, .url = std::move(url)};
}

std::optional<RoleKeys> KeysOf(Credentials credentials, const std::string& expiration) {
  absl::Time time;
  if (!credentials.is_usable() || !absl::ParseTime(absl::RFC3339_full, expiration, &time, nullptr))
    return std::nullopt;
  return RoleKeys{std::move(credentials), std::max<int64_t>(absl::ToUnixSeconds(time), 0)};
}

}  // namespace

absl::StatusOr<RoleSource> FindRoleSource(bool instance_role, std::string_view endpoint,
                                          const std::string& region, Environment variable) {
  if (instance_role) return InstanceSource(variable);
  if (std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE"); !file.empty()) {
    if (variable("AWS_ROLE_ARN").empty())
      return absl::UnauthenticatedError("AWS_WEB_IDENTITY_TOKEN_FILE requires AWS_ROLE_ARN");
    if (variable("AWS_ENDPOINT_URL_STS").empty() && !endpoint.empty() && !IsAwsS3(endpoint))
      return absl::PermissionDeniedError(
          "the bucket's endpoint is not one of AWS, so the web identity token is not sent to AWS: "
          "set AWS_ENDPOINT_URL_STS to the service that issues the keys, which for AWS is "
          "https://" +
          AwsHost("sts", region));
    return RoleSource{
        .kind = RoleSource::Kind::kWebIdentity,
        .url = FirstOf(variable("AWS_ENDPOINT_URL_STS"), "https://" + AwsHost("sts", region)),
        .token_file = std::move(file),
        .role = variable("AWS_ROLE_ARN"),
        .session = FirstOf(variable("AWS_ROLE_SESSION_NAME"), "martlet")};
  }
  const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  std::string url =
      path.empty() ? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") : "http://169.254.170.2" + path;
  if (url.empty()) return RoleSource();
  if (!IsContainerUrl(url))
    return absl::UnauthenticatedError(
        "the URI of the container's credentials must use https, or name this host or the agent of "
        "ECS or EKS");
  return RoleSource{.kind = RoleSource::Kind::kContainer,
                    .url = std::move(url),
                    .token_file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
                    .token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")};
}

std::optional<RoleKeys> ParseRoleJson(std::string_view text) {
  Credentials credentials;
  std::string expiration;
  const auto read = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (value.kind != json::Kind::kString) return;
    if (name == "AccessKeyId") credentials.id = value.text;
    if (name == "SecretAccessKey") credentials.secret = value.text;
    if (name == "Token") credentials.session_token = value.text;
    if (name == "Expiration") expiration = value.text;
  });
  return read.ok() ? KeysOf(std::move(credentials), expiration) : std::nullopt;
}

std::optional<RoleKeys> ParseRoleXml(std::string_view text) {
  const auto element = [&](const char* name) {
    return std::string(absl::StripAsciiWhitespace(FirstElement(text, name)));
  };
  if (element("SessionToken").empty()) return std::nullopt;
  return KeysOf({element("AccessKeyId"), element("SecretAccessKey"), element("SessionToken")},
                element("Expiration"));
}

// An instance has new keys at least five minutes before the old ones expire.
int64_t RenewalTime(int64_t now, int64_t expires_at) {
  constexpr int64_t kEarlySeconds = 300;
  return std::max(now + 1, expires_at - std::min(kEarlySeconds, (expires_at - now) / 2));
}

}  // namespace martlet::bucket
