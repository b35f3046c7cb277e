#include "resolver/preload.h"

#include "base/go_text.h"

namespace martlet::resolver {

absl::StatusOr<AccountJwt> DecodePreloaded(const std::string& account, const std::string& token,
                                           Operators operators, int64_t now) {
  AccountJwt jwt = DecodeAccount(token, operators, now);
  if (jwt.fault == AccountJwt::Fault::kMalformed || jwt.account() != account) {
    return absl::InvalidArgumentError(
        "preload account error for " + base::GoQuote(account) + ": " +
        (jwt.account().empty()
             ? jwt.error
             : "jwt subject " + base::GoQuote(jwt.account()) + " does not match preload key"));
  }
  if (!jwt.ok()) jwt.error = "Skipping preloaded account [" + account + "]: " + jwt.error;
  return jwt;
}

}  // namespace martlet::resolver
