// Users and their claims as fields of a hand-over record.
#pragma once

#include "auth/directory.h"
#include "auth/user_claims.h"
#include "handover/fields.h"

namespace martlet::auth {

// Each of these is one group.

/// Without the certificate, which belongs to the connection.
void Export(const Credentials& credentials, handover::Writer& out);
Credentials ImportCredentials(handover::Reader& in);

/// For a user that no directory has.
void Export(const User& user, handover::Writer& out);
UserPointer ImportUser(handover::Reader& in);

/// The claims as they were read, since reading a JWT again would take ten times as long.
void Export(const UserClaims& claims, handover::Writer& out);
UserClaims ImportUserClaims(handover::Reader& in);

}  // namespace martlet::auth
