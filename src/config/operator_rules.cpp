#include "config/operator_rules.h"

#include <algorithm>
#include <array>
#include <optional>

#include <martlet/version.h>

#include "auth/jwt.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "config/operator_claims.h"
#include "json/reader.h"

namespace martlet::config {
namespace {

using base::GoQuote;
using ResolverKind = ResolverOptions::Kind;
using VersionNumbers = std::array<int64_t, 3>;

bool IsPublicKey(auth::NkeyKind kind, std::string_view text) {
  const std::optional<auth::Nkey> key = auth::DecodePublicKey(text);
  return key && key->kind == kind;
}

// The reference starts with the last two, and then lets everybody in without a JWT.
std::string CheckWithoutOperators(const Options& options) {
  if (!options.access.default_sentinel.empty())
    return "default sentinel requires operators and accounts";
  const ResolverOptions& resolver = options.resolver;
  if (resolver.kind > ResolverKind::kMemory || !resolver.preload.empty()) {
    return "an account resolver requires operator or trusted_keys";
  }
  if (options.access.pinned_accounts.empty()) return {};
  return "resolver_pinned_accounts requires operator or trusted_keys";
}

std::string CheckSentinel(const std::string& token) {
  if (token.empty()) return {};
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token);
  if (!jwt.ok() || jwt->type != "user") return "default sentinel JWT not valid";
  // The scope of its signing key may make it a bearer token, which only its account can tell.
  bool is_bearer = false;
  bool may_be_scoped = false;
  bool has_limits = false;
  const auto read =
      json::ReadObject(jwt->nats, [&](std::string_view name, const json::Value& value) {
        is_bearer |= json::NameMatches(name, "bearer_token") && value.boolean;
        may_be_scoped |= json::NameMatches(name, "issuer_account") && !value.text.empty();
        for (const std::string_view own :
             {"pub", "sub", "resp", "src", "times", "subs", "data", "payload"}) {
          has_limits |= json::NameMatches(name, own) && value.kind != json::Kind::kNull &&
                        value.text != "{}" && value.text != "[]" && value.text != "0";
        }
      });
  if (!read.ok()) return "default sentinel JWT not valid";
  return is_bearer || (may_be_scoped && !has_limits) ? ""
                                                     : "default sentinel must be a bearer token";
}

// Returns the fault, or an empty text.
std::string ParseVersion(std::string_view text, VersionNumbers& out) {
  if (std::ranges::count(text, '.') != 2) {
    return "asserted server version must be of the form <major>.<minor>.<update>";
  }
  std::string_view rest = text;
  for (int64_t& number : out) {
    const std::string_view part = rest.substr(0, rest.find('.'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    const std::optional<int64_t> read = base::ParseGoInt(part);
    if (!read) return "asserted server version cant parse " + std::string(part) + " to int";
    if (*read < 0)
      return "asserted server version can'b contain negative values: " + std::string(text);
    number = *read;
  }
  return {};
}

std::string CheckVersion(const OperatorClaims& claims) {
  if (claims.server_version_min.empty()) return {};
  const std::string about = "operator " + claims.trusted.key;
  VersionNumbers wanted{};
  VersionNumbers own{};
  std::string wrong = ParseVersion(claims.server_version_min, wanted);
  if (wrong.empty()) wrong = ParseVersion(kReferenceVersion, own);
  if (!wrong.empty()) return about + " is not valid: assert server version error: " + wrong;
  if (wanted <= own) return {};
  const size_t at = wanted[0] != own[0] ? 0 : wanted[1] != own[1] ? 1 : 2;
  const std::string part = at == 0 ? "major" : at == 1 ? "minor" : "update";
  return about + " expected " + part + " version " + std::to_string(wanted[at]) + " > server " +
         part + " version " + std::to_string(own[at]);
}

std::string CheckClaims(const OperatorClaims& claims, const Options* running, int64_t now) {
  const TrustedOperator& trusted = claims.trusted;
  const std::string about = "operator " + trusted.key + " is not valid: ";
  if (running == nullptr || std::ranges::count(running->access.operators, trusted) == 0) {
    if (trusted.expires > 0 && now > trusted.expires) return about + "claim is expired";
    if (claims.not_before > now) return about + "claim is not yet valid";
  }
  for (const std::string& key : trusted.signing_keys) {
    if (!IsPublicKey(auth::NkeyKind::kOperator, key))
      return about + key + " is not an operator public key";
  }
  return CheckVersion(claims);
}

std::string CheckOperatorJwts(const Config& config, const Options* running, int64_t now) {
  const Options& options = config.options;
  std::string system_account;
  std::string wrong;
  for (const TrustedOperator& one : options.access.operators) {
    if (one.jwt.empty()) return "conflicting options for 'TrustedKeys' and 'TrustedOperators'";
    const absl::StatusOr<OperatorClaims> claims = DecodeOperator(one.jwt);
    if (!claims.ok())
      return "error parsing operator JWT: " + std::string(claims.status().message());
    if (wrong.empty()) wrong = CheckClaims(*claims, running, now);
    if (claims->system_account.empty()) continue;
    if (!system_account.empty() && system_account != claims->system_account) {
      return "system_account in operator JWTs must be identical";
    }
    system_account = claims->system_account;
  }
  const std::string& own = config.system_account;
  if (!own.empty() && !IsPublicKey(auth::NkeyKind::kAccount, own)) {
    return "system_account " + GoQuote(own) + " is not a valid account ID";
  }
  if (!system_account.empty() && own != system_account) {
    return "system_account in config and operator JWT must be identical";
  }
  const ResolverKind kind = options.resolver.kind;
  if ((own.empty() || config.no_system_account) &&
      (kind == ResolverKind::kFull || kind == ResolverKind::kCache)) {
    return "using nats based account resolver - the system account needs to be specified in "
           "configuration or the operator jwt";
  }
  return wrong;
}

std::string CheckSigningKeys(const std::vector<TrustedOperator>& operators) {
  bool has_signer = false;
  for (const TrustedOperator& one : operators) {
    std::vector<std::string> keys = one.signing_keys;
    std::erase(keys, one.key);
    has_signer |= !one.strict_signing_keys || !keys.empty();
    keys.push_back(one.key);
    for (const std::string& key : keys) {
      if (IsPublicKey(auth::NkeyKind::kOperator, key)) continue;
      return "trusted Keys " + GoQuote(key) + " are required to be a valid public operator nkey";
    }
  }
  return has_signer ? "" : "trusted operators produced no usable signing keys";
}

std::string CheckPreload(const ResolverOptions& resolver) {
  if (resolver.preload.empty()) return {};
  if (resolver.kind == ResolverKind::kUrl || resolver.kind == ResolverKind::kNone) {
    return "resolver preloads only available for writeable resolver types MEM/DIR/CACHE_DIR";
  }
  for (const auto& [key, token] : resolver.preload) {
    const std::string about = "preload account error for " + GoQuote(key) + ": ";
    // The file's reader and the resolver both check the signature.
    const absl::StatusOr<auth::Jwt> jwt = auth::PeekJwt(token);
    if (!jwt.ok()) return about + std::string(jwt.status().message());
    if (jwt->type != "account") return about + "expected account claim, got " + GoQuote(jwt->type);
    if (jwt->subject != key) {
      return about + "jwt subject " + GoQuote(jwt->subject) + " does not match preload key";
    }
  }
  return {};
}

}  // namespace

std::string CheckOperatorMode(const Config& config, const Options* running, int64_t now) {
  const Options& options = config.options;
  const AccessOptions& access = options.access;
  if (access.operators.empty()) return CheckWithoutOperators(options);
  const bool has_jwts = std::ranges::any_of(
      access.operators, [](const TrustedOperator& one) { return !one.jwt.empty(); });
  if (!has_jwts && !access.default_sentinel.empty())
    return "default sentinel requires operators and accounts";
  if (std::string wrong = CheckSentinel(access.default_sentinel); !wrong.empty()) return wrong;
  if (has_jwts && options.resolver.kind == ResolverKind::kNone) {
    return "operators require an account resolver to be configured";
  }
  // With trusted_keys the reference accepts these, although nobody can use them.
  if (!access.accounts.empty() || !access.mappings.empty()) {
    return "operators do not allow Accounts to be configured directly";
  }
  if (!access.users.empty()) return "operators do not allow users to be configured directly";
  if (has_jwts) {
    if (std::string wrong = CheckOperatorJwts(config, running, now); !wrong.empty()) return wrong;
  }
  if (std::string wrong = CheckSigningKeys(access.operators); !wrong.empty()) return wrong;
  for (const std::string& key : access.pinned_accounts) {
    if (IsPublicKey(auth::NkeyKind::kAccount, key)) continue;
    return "pinned account key " + GoQuote(key) + " is not a valid account ID";
  }
  if (access.auth_callout)
    return "operators do not allow authorization callouts to be configured directly";
  return CheckPreload(options.resolver);
}

}  // namespace martlet::config
