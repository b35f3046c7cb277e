// The exports and imports in an account's JWT. Pure.
#pragma once

#include <cstddef>

#include "accounts/version.h"
#include "auth/jwt.h"
#include "resolver/claim_object.h"
#include "resolver/findings.h"

namespace martlet::resolver {

/// Of each. They are compared in pairs.
inline constexpr size_t kSharesMax = 8192;

/// Both add to an account that has its name and its claims.
///
/// Source: the jwt library, exports.go, imports.go and activation_claims.go; reference
/// updateAccountClaimsWithRefresh.
void ReadExports(const ClaimObject& nats, accounts::Definition& account, Findings& findings);
void ReadImports(const ClaimObject& nats, auth::Signatures signatures,
                 accounts::Definition& account, Findings& findings);

/// The member `revocations`.
auth::Revocations ReadRevocations(const ClaimObject& parent);

}  // namespace martlet::resolver
