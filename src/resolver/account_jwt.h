// Makes the definition of an account out of its JWT. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "accounts/version.h"
#include "auth/jwt.h"
#include "base/value_members.h"
#include "resolver/trust.h"

namespace martlet::resolver {

/// An account's JWT after all checks but those of its own times: one that has expired still
/// replaces an older one.
struct AccountJwt {
  DECLARE_VALUE_MEMBERS(AccountJwt);

  enum class Fault : uint8_t { kNone, kMalformed, kUntrusted, kInvalid };

  bool ok() const { return fault == Fault::kNone; }
  /// Empty if the token is malformed.
  const std::string& account() const { return definition.options.name; }
  /// REQUIRES: ok().
  const auth::AccountClaims& claims() const { return *definition.claims; }

  Fault fault = Fault::kNone;
  std::string error;
  accounts::Definition definition;
  int64_t not_before = 0;
};

/// The issuer must be trusted at `now`, in Unix seconds. Versions 1 and 2 are accepted.
///
/// Source: the jwt library, account_claims.go; reference updateAccountClaimsWithRefresh.
AccountJwt DecodeAccount(std::string_view token, Operators operators, int64_t now,
                         auth::Signatures signatures = auth::Signatures::kCheck);

/// The part of it after the signature and the issuer are checked. The claims have no `jwt`.
AccountJwt ReadAccount(const auth::Jwt& jwt,
                       auth::Signatures signatures = auth::Signatures::kCheck);

}  // namespace martlet::resolver
