// Which keys may sign accounts. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::resolver {

using Operators = std::span<const TrustedOperator>;

/// For `now`: what an operator has signed stays in use after that operator has expired.
inline constexpr int64_t kAnyTime = 0;

/// The operator for which `key` may sign at `now`, in Unix seconds. Null: there is none.
const TrustedOperator* OperatorOf(Operators operators, std::string_view key, int64_t now);

/// The expired operator to which `key` belongs. Null: there is none, or it still signs for another.
const TrustedOperator* ExpiredOperatorOf(Operators operators, std::string_view key, int64_t now);

/// For an operator that expires: when, in RFC 3339, and the error after that.
std::string ExpiryTime(const TrustedOperator& trusted);
std::string ExpiryText(const TrustedOperator& trusted);

bool IsAccountKey(std::string_view text);

}  // namespace martlet::resolver
