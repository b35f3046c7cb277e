#include "embed/given_options.h"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/go_text.h"
#include "base/url.h"
#include "cluster/compression.h"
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

absl::StatusOr<Options> AcceptOptions(const Options& given) {
  config::Config config;
  config.options = ops::Invocation().Over(given);
  Options& options = config.options;
  if (options.cluster.tls.enabled) options.cluster.tls.verify = true;
  for (const std::string& wrong :
       {CheckRanges(options), CheckUsers(options.access), CheckRoutes(options.cluster),
        config::Validate(config), config::CheckMonitor(options)}) {
    if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
  }
  if (absl::Status fits = tuning::CheckOnThisHost(options); !fits.ok()) return fits;
  return std::move(options);
}

}  // namespace martlet::embed
