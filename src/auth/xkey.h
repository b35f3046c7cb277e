// Encrypts messages between two curve keys, in the format of the nkeys library.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "auth/nkey.h"

namespace martlet::auth {

/// Returns "xkv1", a random nonce and a NaCl box. Returns nothing unless `receiver` is a usable
/// public curve key.
std::optional<std::string> Seal(std::string_view message, const Nkey& seed,
                                std::string_view receiver);
/// Returns nothing unless `sender` has sealed exactly this for the owner of `seed`.
std::optional<std::string> Open(std::string_view sealed, const Nkey& seed, std::string_view sender);

}  // namespace martlet::auth
