#include "resolver/trust.h"

#include <algorithm>

#include "auth/nkey.h"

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

bool IsAccountKey(std::string_view text) {
  const auto key = auth::DecodePublicKey(text);
  // Each key has one spelling, because it names a file.
  return key && key->kind == auth::NkeyKind::kAccount && auth::EncodePublicKey(*key) == text;
}

}  // namespace martlet::resolver
