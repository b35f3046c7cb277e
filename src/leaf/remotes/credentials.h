// The credentials file of a remote. Pure.
#pragma once

#include <cstddef>
#include <string_view>

#include "leaf/remotes/actions.h"

namespace martlet::leaf {

inline constexpr size_t kCredentialsBytesMax = size_t{1} << 20;

/// Finds the JWT and the seed of a user, each between two lines of dashes. Line ends, indentation,
/// a byte order mark, wrapped lines and the order of the two do not matter. The error quotes
/// nothing of the text.
CredentialsRead ParseCredentials(std::string_view text);

/// Whether the user of this JWT has permissions of its own. False if it is invalid.
bool HasRestrictions(std::string_view jwt);

}  // namespace martlet::leaf
