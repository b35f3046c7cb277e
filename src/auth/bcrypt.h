// Checks passwords that a configuration contains as bcrypt hashes.
#pragma once

#include <string>
#include <string_view>

namespace martlet::auth {

/// Whether the text is a hash and not a password. Source: docs/internals/spec/client-protocol.md
/// section 9; reference isBcrypt.
bool IsBcrypt(std::string_view text);

/// Whether `hash` belongs to `password`. Returns false if it is not a valid hash. The cost of the
/// hash determines the duration: a tenth of a second for 11, and twice as long for each step.
/// Thread: any.
///
/// As in Go, the versions 2a, 2b, 2x and 2y are computed in the same way, and only the first 72
/// bytes of the password count.
bool MatchesBcrypt(const std::string& password, std::string_view hash);

}  // namespace martlet::auth
