#include "auth/jwt_users.h"

#include <algorithm>
#include <string>
#include <utility>

#include <absl/strings/ascii.h>

#include "auth/permission_template.h"

namespace martlet::auth {
namespace {

// Null: the account does not know this key, or its own key may not sign.
const AccountClaims::SigningKey* SignerOf(const UserClaims& user, const AccountClaims& account) {
  static const AccountClaims::SigningKey kUnscoped;
  if (user.issuer == user.account()) return account.strict_signing_keys ? nullptr : &kUnscoped;
  const auto found = account.signing_keys.find(user.issuer);
  return found == account.signing_keys.end() ? nullptr : &found->second;
}

absl::Status Denial(const std::string& why, const absl::Status& cause = absl::OkStatus()) {
  return absl::PermissionDeniedError(why + std::string(cause.message()));
}

int64_t Stricter(int64_t of_user, int64_t of_account) {
  if (of_user == -1) return of_account;
  of_user = std::max<int64_t>(of_user, 0);
  return of_account < 0 ? of_user : std::min(of_user, of_account);
}

}  // namespace

absl::StatusOr<UserTerms> TermsInAccount(const UserClaims& user, const AccountClaims& account) {
  const AccountClaims::SigningKey* const signer = SignerOf(user, account);
  if (signer == nullptr) return Denial("User JWT issuer is not known");
  UserTerms terms = user.terms;
  if (signer->is_scoped) {
    if (terms != UserTerms()) {
      return Denial("User JWT is not valid: scoped users require no permissions or limits set");
    }
    absl::StatusOr<UserTerms> scope = ReadScope(signer->user_template);
    const absl::Status status =
        scope.ok() ? ExpandTemplate(user, account, scope->permissions) : scope.status();
    if (!status.ok()) return Denial("User JWT generated invalid permissions: ", status);
    terms = *std::move(scope);
  }
  if (terms.permissions == PermissionRules()) {
    absl::StatusOr<PermissionRules> defaults = ReadDefaultPermissions(account.default_permissions);
    if (!defaults.ok()) return Denial("Account JWT is not valid: ", defaults.status());
    terms.permissions = *std::move(defaults);
  }
  return terms;
}

bool KeepsSigner(const UserClaims& user, const AccountClaims& before, const AccountClaims& now) {
  const AccountClaims::SigningKey* const old_signer = SignerOf(user, before);
  const AccountClaims::SigningKey* const signer = SignerOf(user, now);
  return old_signer != nullptr && signer != nullptr && *old_signer == *signer;
}

absl::StatusOr<int64_t> CheckArrival(const UserClaims& user, const UserTerms& terms,
                                     const Arrival& arrival) {
  if (user.expires > 0 && arrival.now > user.expires) {
    return Denial("User JWT no longer valid: claim is expired");
  }
  if (arrival.now < user.not_before) {
    return Denial("User JWT no longer valid: claim is not yet valid");
  }
  const auto is_its_type = [&](const std::string& type) {
    return absl::AsciiStrToUpper(type) == arrival.connection_type;
  };
  if (!terms.connection_types.empty() && std::ranges::none_of(terms.connection_types, is_its_type))
    return Denial("Connection type not allowed");
  const auto is_its_network = [&](const std::string& network) {
    return IsInNetwork(arrival.address, network);
  };
  if (!terms.networks.empty() && std::ranges::none_of(terms.networks, is_its_network)) {
    return Denial("Bad src Ip " + std::string(arrival.address));
  }
  const int64_t expires = std::max<int64_t>(user.expires, 0);
  if (terms.times.empty()) return expires;
  const absl::StatusOr<int64_t> end = EndOfOpenWindow(terms.times, terms.time_zone, arrival.now);
  if (!end.ok()) return Denial("User JWT is not valid: ", end.status());
  if (*end == 0) return Denial("Outside connect times");
  return expires == 0 ? *end : std::min(expires, *end);
}

Membership MembershipOf(const UserTerms& terms, const AccountOptions& account) {
  return {.name = account.name,
          .max_connections = account.max_connections,
          .max_subscriptions = Stricter(terms.max_subscriptions, account.max_subscriptions),
          .max_payload_bytes = Stricter(terms.max_payload_bytes, account.max_payload_bytes)};
}

}  // namespace martlet::auth
