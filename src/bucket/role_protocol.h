// Where the temporary keys of an IAM role come from, and how they are read. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include "bucket/credentials.h"

namespace martlet::bucket {

struct RoleSource {
  enum class Kind : uint8_t { kNone, kWebIdentity, kContainer, kInstance };

  Kind kind = Kind::kNone;
  std::string url = {};
  std::string token_file = {};  // it is read for each renewal
  std::string token = {};       // of a container without such a file
  std::string role = {};        // of a web identity
  std::string session = {};     // likewise
};

/// Gives the value of an environment variable, or an empty text.
using Environment = absl::FunctionRef<std::string(const char* name)>;

/// Only `instance_role` selects the metadata service of an instance. A web identity needs
/// AWS_ENDPOINT_URL_STS if the bucket's `endpoint` is neither empty nor one of AWS.
absl::StatusOr<RoleSource> FindRoleSource(bool instance_role, std::string_view endpoint,
                                          const std::string& region, Environment variable);

struct RoleKeys {
  Credentials credentials;
  int64_t expires_at = 0;  // seconds since 1970
};

/// The JSON of a container's or an instance's service.
std::optional<RoleKeys> ParseRoleJson(std::string_view text);
/// The XML that answers AssumeRoleWithWebIdentity.
std::optional<RoleKeys> ParseRoleXml(std::string_view text);

/// When to ask for new keys, if these have come at `now`. All times are seconds since 1970.
int64_t RenewalTime(int64_t now, int64_t expires_at);

}  // namespace martlet::bucket
