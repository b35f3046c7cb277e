// Fills in the placeholders in the permissions of a scoped signing key. Pure.
#pragma once

#include <cstddef>

#include <absl/status/status.h>

#include <martlet/options.h>

#include "auth/account_claims.h"
#include "auth/user_claims.h"

namespace martlet::auth {

/// Bounds for each list after its expansion.
inline constexpr size_t kExpandedEntriesMax = 4096;
inline constexpr size_t kExpandedBytesMax = size_t{1} << 20;

/// Replaces {{name()}}, {{subject()}}, {{tag(x)}} and their account-* forms. An entry is repeated
/// for each value of a tag.
///
/// A value with a wildcard is an error. One that is missing or cannot be part of a subject drops an
/// allow entry, and is an error in a deny entry. An allow list that becomes empty allows nothing.
///
/// A value with dots in an allow entry is an error if the subjects could be those of a user with
/// another value, by any allow entry of the template: `ann.lee` in `u.{{name()}}.>` is within
/// `ann`. Values without dots always pass, so of two such users the one with more dots is refused.
absl::Status ExpandTemplate(const UserClaims& user, const AccountClaims& account,
                            PermissionRules& rules);

}  // namespace martlet::auth
