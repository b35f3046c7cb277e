// Which keys may sign accounts. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include <martlet/options.h>

namespace martlet::resolver {

using Operators = std::span<const TrustedOperator>;

/// For `now`: what an operator has signed stays in use after that operator has expired.
inline constexpr int64_t kAnyTime = 0;

/// The operator for which `key` may sign at `now`, in Unix seconds. Null: there is none.
const TrustedOperator* OperatorOf(Operators operators, std::string_view key, int64_t now);

bool IsAccountKey(std::string_view text);

}  // namespace martlet::resolver
