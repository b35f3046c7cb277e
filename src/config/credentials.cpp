#include "config/credentials.h"

#include <algorithm>

#include "auth/bcrypt.h"
#include "auth/nkey.h"
#include "base/go_text.h"

namespace martlet::config {
namespace {

std::string CheckNoAuthUser(const AccessOptions& access, const std::string& user) {
  if (user.empty()) return {};
  if (!access.operators.empty()) return "no_auth_user not compatible with Trusted Operator";
  const std::string about = "no_auth_user: " + base::GoQuote(user);
  if (access.users.empty()) return about + " present, but users/nkeys are not defined";
  const bool known = std::any_of(
      access.users.begin(), access.users.end(),
      [&](const UserOptions& other) { return other.name == user || other.nkey == user; });
  if (known) return {};
  return about + " not present as user or nkey in authorization block or account configuration";
}

// `Listener` is AccessOptions, WebsocketOptions or MqttOptions.
template <class Listener>
std::string CheckLogin(const Listener& own, const AccessOptions& access,
                       const std::string& prefix) {
  const bool has_user = !own.user.empty();
  const bool has_token = !own.token.empty();
  if (!has_user && !own.password.empty()) return prefix + "a password needs a user";
  if (has_user && has_token) return prefix + "Cannot have a user/pass and token";
  const bool named_users = std::any_of(access.users.begin(), access.users.end(),
                                       [](const UserOptions& user) { return user.nkey.empty(); });
  if (has_user && named_users) {
    return prefix + "Can not have a single user/pass and accounts or a users array";
  }
  if (std::string wrong = CheckNoAuthUser(access, own.no_auth_user); !wrong.empty()) return wrong;
  if ((has_user || has_token) && !(own.no_auth_user.empty() && access.no_auth_user.empty())) {
    return prefix + "no_auth_user would admit clients without the required " +
           (has_user ? "password" : "token");
  }
  return {};
}

// `Block` is ClusterOptions or GatewayOptions.
template <class Block>
std::string CheckAlternatePassword(const Block& block, const std::string& prefix) {
  if (block.alternate_password.empty()) return {};
  if (block.password.empty()) return prefix + "alternate_password needs a user and a password";
  if (auth::IsBcrypt(block.password) == auth::IsBcrypt(block.alternate_password)) return {};
  return prefix + "password and alternate_password must be both plain or both hashed";
}

std::string CheckAlgorithms(const Options& options) {
  const std::vector<std::string>& allowed = options.allowed_algorithms;
  if (!allowed.empty() && std::none_of(allowed.begin(), allowed.end(), auth::IsEd25519Name)) {
    return "allowed_algorithms must include ed25519: " + std::string(auth::kNoPostQuantumKeys);
  }
  const AccessOptions& access = options.access;
  const bool post_quantum =
      std::any_of(access.trusted_proxies.begin(), access.trusted_proxies.end(),
                  auth::IsPostQuantumKey) ||
      std::any_of(access.users.begin(), access.users.end(),
                  [](const UserOptions& user) { return auth::IsPostQuantumKey(user.nkey); });
  return post_quantum ? std::string(auth::kNoPostQuantumKeys) : "";
}

}  // namespace

std::string CheckCredentials(const Options& options) {
  const AccessOptions& access = options.access;
  if (std::string wrong = CheckLogin(access, access, ""); !wrong.empty()) return wrong;
  if (options.websocket.port != 0) {
    std::string wrong = CheckLogin(options.websocket, access, "websocket: ");
    if (!wrong.empty()) return wrong;
  }
  if (options.mqtt.port != 0) {
    if (std::string wrong = CheckLogin(options.mqtt, access, "mqtt: "); !wrong.empty())
      return wrong;
  }
  const ClusterOptions& cluster = options.cluster;
  if (cluster.port != 0 && cluster.user.empty() && !cluster.password.empty()) {
    return "cluster: a password needs a user";
  }
  for (const std::string& wrong : {CheckAlternatePassword(cluster, "cluster: "),
                                   CheckAlternatePassword(options.gateway, "gateway: ")}) {
    if (!wrong.empty()) return wrong;
  }
  if (access.proxy_required && access.user.empty() && access.token.empty()) {
    const bool covered = !access.users.empty() &&
                         std::all_of(access.users.begin(), access.users.end(),
                                     [](const UserOptions& user) { return user.proxy_required; });
    if (!covered)
      return "authorization.proxy_required needs a single user or a token; in a list of users, set "
             "it for each user";
  }
  return CheckAlgorithms(options);
}

}  // namespace martlet::config
