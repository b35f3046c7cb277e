// What an account's JWT says beyond AccountOptions. Plain data.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::auth {

/// By public key, or "*" for all: tokens that were issued at or before this time are revoked.
using Revocations = std::map<std::string, int64_t, std::less<>>;

inline bool IsRevoked(const Revocations& revocations, std::string_view key, int64_t issued_at) {
  for (const std::string_view entry : {key, std::string_view("*")}) {
    const auto found = revocations.find(entry);
    if (found != revocations.end() && issued_at <= found->second) return true;
  }
  return false;
}

/// The token of an import. Its signature, type, importer and subject fit the import; whether the
/// exporter stands behind it depends on that account's present claims.
struct Activation {
  std::string issuer;
  int64_t issued_at = 0;
  int64_t expires = 0;  // 0: never
  int64_t not_before = 0;
};

/// Of a JWT that a trusted operator has signed. Times are Unix seconds.
struct AccountClaims {
  struct SigningKey {
    bool is_scoped = false;
    std::string role;
    std::string user_template;  // a JSON object, of a scoped key
    friend bool operator==(const SigningKey&, const SigningKey&) = default;
  };
  /// The member `authorization`. Without `auth_users` there is no callout.
  struct Callout {
    std::vector<std::string> auth_users;
    std::vector<std::string> allowed_accounts;  // "*": all
    std::string xkey;
    friend bool operator==(const Callout&, const Callout&) = default;
  };

  std::string jwt;
  std::string issuer;
  std::string name;  // for people; the account's name in the server is its public key
  std::vector<std::string> tags;
  int64_t issued_at = 0;
  int64_t expires = 0;  // 0: never
  std::map<std::string, SigningKey, std::less<>> signing_keys;
  bool strict_signing_keys = false;  // its operator forbids users signed by the account's own key
  bool disallow_bearer = false;
  std::string default_permissions;  // a JSON object; empty: none
  Revocations revocations;          // of users
  Callout callout;
  std::vector<std::optional<Activation>> activations;  // by place in AccountOptions::imports
  std::vector<Revocations> export_revocations;         // by place in AccountOptions::exports

  bool IsExpiredAt(int64_t now) const { return expires > 0 && now >= expires; }
};

}  // namespace martlet::auth
