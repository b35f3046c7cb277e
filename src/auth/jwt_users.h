// Decides what an account grants the user of a JWT. Pure, and checks no signatures.
#pragma once

#include <cstdint>
#include <string_view>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "auth/account_claims.h"
#include "auth/directory.h"
#include "auth/user_claims.h"

namespace martlet::auth {

/// The terms that count: the user's own or those of its signer's scope, with the account's default
/// permissions if they have none. Fails unless the account stands behind the signer. The error is a
/// line for the log. REQUIRES: `account` is that of user.account().
absl::StatusOr<UserTerms> TermsInAccount(const UserClaims& user, const AccountClaims& account);

/// Whether the user's signer is still a key of the account, with the same scope.
bool KeepsSigner(const UserClaims& user, const AccountClaims& before, const AccountClaims& now);

/// A connection, as far as terms can depend on it.
struct Arrival {
  std::string_view address;
  std::string_view connection_type;
  int64_t now = 0;  // Unix seconds
};
/// Returns when the connection has to end, in Unix seconds; 0: never. The error is a line for the
/// log.
absl::StatusOr<int64_t> CheckArrival(const UserClaims& user, const UserTerms& terms,
                                     const Arrival& arrival);

/// Combines the limits of the terms with those of the account.
Membership MembershipOf(const UserTerms& terms, const AccountOptions& account);

}  // namespace martlet::auth
