#include "resolver/deletion.h"

#include <algorithm>

#include "auth/jwt.h"
#include "resolver/claim_object.h"

namespace martlet::resolver {

Deletion DecodeDeletion(std::string_view token, Operators operators,
                        std::string_view system_account, int64_t now) {
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token);
  if (!jwt.ok()) return {.error = std::string(jwt.status().message())};
  const auto refused = [&](const char* why) {
    return Deletion{.error = why, .signer = jwt->issuer};
  };
  if (OperatorOf(operators, jwt->issuer, now) == nullptr) return refused("not trusted");
  if (!jwt->type.empty() && jwt->type != "generic") return refused("malformed request");
  if (jwt->subject != jwt->issuer) return refused("not self signed");
  if (jwt->not_before > now) return refused("delete claim is not yet valid");
  std::string fault;
  const ClaimObject nats(jwt->nats, fault);
  Deletion deletion = {.signer = jwt->issuer,
                       .issued_at = jwt->issued_at,
                       .expires = jwt->expires,
                       .accounts = nats.Texts("accounts")};
  if (nats.Find("accounts") == nullptr || !fault.empty() ||
      !std::ranges::all_of(deletion.accounts, IsAccountKey)) {
    return refused("malformed request");
  }
  if (std::ranges::count(deletion.accounts, system_account) > 0) {
    return refused("not allowed to delete system account");
  }
  return deletion;
}

}  // namespace martlet::resolver
