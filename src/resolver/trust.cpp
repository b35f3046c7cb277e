#include "resolver/trust.h"

#include <algorithm>

#include "auth/nkey.h"
#include "base/go_text.h"

namespace martlet::resolver {

const TrustedOperator* OperatorOf(Operators operators, std::string_view key, int64_t now) {
  for (const TrustedOperator& one : operators) {
    if (one.expires > 0 && now >= one.expires) continue;
    if (key == one.key ? !one.strict_signing_keys : std::ranges::count(one.signing_keys, key) > 0) {
      return &one;
    }
  }
  return nullptr;
}

const TrustedOperator* ExpiredOperatorOf(Operators operators, std::string_view key, int64_t now) {
  for (const TrustedOperator& one : operators) {
    if (one.expires <= 0 || now < one.expires) continue;
    if (key != one.key && std::ranges::count(one.signing_keys, key) == 0) continue;
    return OperatorOf(operators, key, now) == nullptr ? &one : nullptr;
  }
  return nullptr;
}

std::string ExpiryTime(const TrustedOperator& trusted) {
  constexpr int64_t kSecond = 1'000'000'000;
  return base::GoTime(std::clamp<int64_t>(trusted.expires, 0, INT64_MAX / kSecond) * kSecond);
}

std::string ExpiryText(const TrustedOperator& trusted) {
  return "trusted operator " + base::GoQuote(trusted.key) + " JWT expired at " +
         ExpiryTime(trusted);
}

bool IsAccountKey(std::string_view text) {
  const auto key = auth::DecodePublicKey(text);
  // Each key has one spelling, because it names a file.
  return key && key->kind == auth::NkeyKind::kAccount && auth::EncodePublicKey(*key) == text;
}

}  // namespace martlet::resolver
