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
absl::Status ExpandTemplate(const UserClaims& user, const AccountClaims& account,
                            PermissionRules& rules);

}  // namespace martlet::auth
