#include "embed/given_options.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/url.h"
#include "cluster/compression.h"
#include "config/given.h"
#include "config/validate.h"
#include "ops/command_line.h"
#include "tuning/tuner.h"

namespace martlet::embed {
namespace {

std::string CheckRanges(const Options& options) {
  const std::pair<const char*, int64_t> positive[] = {
      {"max_control_line_bytes", options.max_control_line_bytes},
      {"max_pending_bytes", options.max_pending_bytes},
      {"auth_timeout", options.auth_timeout.count()},
      {"ping_interval", options.ping_interval.count()},
      {"write_deadline", options.write_deadline.count()},
      {"cluster.auth_timeout", options.cluster.auth_timeout.count()},
  };
  for (const auto& [name, value] : positive) {
    if (value <= 0) return std::string(name) + " must be greater than 0";
  }
  return options.shards < 0 ? "shards must not be negative" : "";
}

// Each of these mistakes would give a client other rights than the program intends.
std::string CheckUsers(const AccessOptions& access) {
  if (!access.password.empty() && access.user.empty()) return "access.password needs access.user";
  if (!access.user.empty() + !access.token.empty() + !access.users.empty() > 1) {
    return "set only one of access.user, access.token and access.users";
  }
  std::set<std::string_view> accounts = {""};
  for (const AccountOptions& account : access.accounts) {
    if (!accounts.insert(account.name).second) return "each account needs a name of its own";
  }
  std::set<std::string_view> names = {""};
  for (const UserOptions& user : access.users) {
    const std::string& name = user.nkey.empty() ? user.name : user.nkey;
    if (!names.insert(name).second) return "each user needs a name or an nkey of its own";
    if (!accounts.contains(user.account)) {
      return "account " + base::GoQuote(user.account) + " is not in access.accounts";
    }
  }
  if (names.contains(access.no_auth_user)) return {};
  return "no_auth_user " + base::GoQuote(access.no_auth_user) + " is not in access.users";
}

bool IsKey(auth::NkeyKind kind, std::string_view text) {
  const std::optional<auth::Nkey> key = auth::DecodePublicKey(text);
  return key && key->kind == kind;
}

std::string CheckCallout(const AccessOptions& access) {
  if (!access.auth_callout) return {};
  const AuthCalloutOptions& callout = *access.auth_callout;
  if (!IsKey(auth::NkeyKind::kAccount, callout.issuer)) {
    return "auth_callout.issuer must be a public account nkey";
  }
  if (!callout.xkey.empty() && !IsKey(auth::NkeyKind::kCurve, callout.xkey)) {
    return "auth_callout.xkey must be a public curve key";
  }
  if (callout.auth_users.empty()) return "auth_callout needs auth_users";
  std::set<std::string_view> accounts;
  for (const AccountOptions& account : access.accounts) accounts.insert(account.name);
  for (const std::string& name : callout.allowed_accounts) {
    if (!accounts.contains(name))
      return "account " + base::GoQuote(name) + " is not in access.accounts";
  }
  return {};
}

std::string CheckResolver(const ResolverOptions& resolver) {
  using enum ResolverOptions::Kind;
  const bool has_files = resolver.kind == kFull || resolver.kind == kCache;
  if (has_files == resolver.directory.empty()) {
    return "resolver.directory is required for kFull and kCache, and only for them";
  }
  // The URL is not quoted, because it may contain a password.
  if (resolver.kind == kUrl ? !base::ParseUrl(resolver.url) || resolver.url.empty()
                            : !resolver.url.empty()) {
    return "resolver.url must be a URL for kUrl, and empty otherwise";
  }
  if (resolver.kind != kFull && (resolver.allow_delete || resolver.interval.count() != 0)) {
    return "resolver.allow_delete and resolver.interval are only for kFull";
  }
  if (resolver.kind != kCache && resolver.ttl.count() != 0)
    return "resolver.ttl is only for kCache";
  if (resolver.hard_delete && !resolver.allow_delete)
    return "resolver.hard_delete needs allow_delete";
  return {};
}

std::string CheckRoutes(const ClusterOptions& options) {
  if (!options.routes.empty() && options.port == 0) return "cluster.routes needs cluster.port";
  for (const std::string& route : options.routes) {
    // The URL is not quoted, because it may contain a password.
    if (!base::ParseUrl(route)) return "cluster.routes must be URLs like nats://host:6222";
  }
  if (cluster::ParseCompression(options.compression)) return {};
  return "unknown cluster.compression " + base::GoQuote(options.compression);
}

}  // namespace

absl::StatusOr<Options> AcceptOptions(const Options& given, bool is_reload) {
  config::Config config;
  config.options = ops::Invocation().Over(given);
  Options& options = config.options;
  if (options.cluster.tls.enabled) options.cluster.tls.verify = true;
  if (const std::string wrong = config::FinishGiven(config); !wrong.empty()) {
    return absl::InvalidArgumentError(wrong);
  }
  // At a reload, the server checks the expiry of those operators that are new to it.
  const Options* const running = is_reload ? &options : nullptr;
  for (const std::string& wrong :
       {CheckRanges(options), CheckUsers(options.access), CheckRoutes(options.cluster),
        CheckCallout(options.access), CheckResolver(options.resolver),
        config::Validate(config, running), config::CheckMonitor(options)}) {
    if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
  }
  if (absl::Status fits = tuning::CheckOnThisHost(options); !fits.ok()) return fits;
  return std::move(options);
}

}  // namespace martlet::embed
