// What a user's JWT says. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "auth/connect_limits.h"
#include "auth/jwt.h"

namespace martlet::auth {

/// What a user may do, according to its JWT or to the scope of the key that signed it.
struct UserTerms {
  PermissionRules permissions;
  std::vector<std::string> networks;  // in CIDR notation; empty: all
  std::vector<TimeWindow> times;      // empty: always
  std::string time_zone;              // empty: the server's
  std::vector<std::string> connection_types;
  // A limit that a JWT leaves out is 0, and only -1 means none.
  int64_t max_subscriptions = 0;
  int64_t max_payload_bytes = 0;
  int64_t max_data_bytes = 0;  // without effect, as in the reference
  bool is_bearer = false;
  bool proxy_required = false;
  friend bool operator==(const UserTerms&, const UserTerms&) = default;
};

/// Times are Unix seconds; 0: not given.
struct UserClaims {
  const std::string& account() const { return issuer_account.empty() ? issuer : issuer_account; }

  std::string key;  // the user's public nkey
  std::string issuer;
  std::string issuer_account;  // given if the issuer is a signing key
  std::string audience;
  std::string name;
  std::vector<std::string> tags;
  int64_t issued_at = 0;
  int64_t expires = 0;
  int64_t not_before = 0;
  UserTerms terms;
};

/// The error says what is wrong. Times are not compared with the present.
absl::StatusOr<UserClaims> ReadUserClaims(const Jwt& jwt);
/// Reads the `template` of a scoped signing key, whose subjects are checked once they are expanded.
absl::StatusOr<UserTerms> ReadScope(std::string_view text);
/// Reads the `default_permissions` of an account.
absl::StatusOr<PermissionRules> ReadDefaultPermissions(std::string_view text);

/// Whether this is a subject, followed by a blank and a queue group if `takes_queue`.
bool IsPermissionEntry(std::string_view entry, bool takes_queue);

}  // namespace martlet::auth
