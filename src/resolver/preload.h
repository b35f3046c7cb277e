// Checks the JWTs of `resolver_preload`. Pure.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/statusor.h>

#include "resolver/account_jwt.h"

namespace martlet::resolver {

/// An error refuses the configuration. A JWT that is only untrusted or invalid is left out: the
/// result is not ok(), and its `error` is a line for the log.
///
/// Source: reference validateResolverPreloads.
absl::StatusOr<AccountJwt> DecodePreloaded(const std::string& account, const std::string& token,
                                           Operators operators, int64_t now);

}  // namespace martlet::resolver
