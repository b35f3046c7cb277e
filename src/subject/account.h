// Accounts, as the index knows them.
#pragma once

#include <cstdint>
#include <string_view>

namespace martlet::subject {

/// Subjects of different accounts are different, whatever their text.
using AccountId = uint32_t;

/// The account of clients that belong to no other.
inline constexpr AccountId kGlobalAccount = 0;
inline constexpr std::string_view kGlobalAccountName = "$G";

}  // namespace martlet::subject
