// Who may connect, as the server is started with it.
#include "config/config.h"
#include "config/keys.h"

namespace martlet::config {
namespace {

// Whoever gives only the system account users wants to protect that one alone.
// Source: reference configureAccounts.
bool GlobalIsOpen(const Config& config) {
  return config.accounts.size() == 1 &&
         config.accounts.front().name == config.options.system_account &&
         !config.has_authorization && config.no_auth_user.empty();
}

PermissionRules RulesOf(const Permissions& permissions) {
  PermissionRules rules = {.publish = RulesOf(permissions.publish),
                           .subscribe = RulesOf(permissions.subscribe),
                           .replies = std::nullopt};
  if (const auto& response = permissions.response) {
    rules.replies = {.messages_max = response->messages_max, .expires = response->expires};
  }
  return rules;
}

}  // namespace

SubjectRules RulesOf(const std::optional<SubjectPermission>& permission) {
  SubjectRules rules;
  if (!permission) return rules;
  rules.given = true;
  rules.allow = permission->allow.value_or(std::vector<std::string>());
  rules.deny = permission->deny.value_or(std::vector<std::string>());
  return rules;
}

AccessOptions AccessOf(const Config& config) {
  AccessOptions access = {.user = config.authorization.user,
                          .password = config.authorization.password,
                          .token = config.authorization.token,
                          .users = {},
                          .accounts = {},
                          .no_auth_user = config.no_auth_user,
                          .global_is_open = GlobalIsOpen(config),
                          .certificate_types = {},
                          .proxy_required = config.authorization.proxy_required,
                          .trusted_proxies = config.trusted_proxies,
                          .mappings = config.mappings,
                          .auth_callout = config.authorization.callout,
                          .operators = config.operators,
                          .pinned_accounts = config.pinned_accounts,
                          .default_sentinel = config.default_sentinel};
  for (const std::string& key : config.trusted_keys) access.operators.push_back({.key = key});
  if (config.tls && config.tls->verify_and_map) access.certificate_types.emplace_back("STANDARD");
  const Websocket& websocket = config.websocket;
  if (websocket.listen.port != 0 && websocket.tls && websocket.tls->verify_and_map) {
    access.certificate_types.emplace_back("WEBSOCKET");
  }
  const Mqtt& mqtt = config.mqtt;
  if (mqtt.listen.port != 0 && mqtt.tls && mqtt.tls->verify_and_map) {
    access.certificate_types.emplace_back("MQTT");
    // Over WebSocket the certificate is the one that this port asks for.
    const TlsOptions web = TlsOf(websocket.tls);
    if (websocket.listen.port != 0 && (web.verify || web.verify_optional)) {
      access.certificate_types.emplace_back("MQTT_WS");
    }
  }
  for (const Account& account : config.accounts) {
    access.accounts.push_back(
        {.name = account.name,
         .max_connections = account.max_connections,
         .max_subscriptions = account.max_subscriptions,
         .max_payload_bytes = account.max_payload_bytes,
         .jetstream = account.jetstream,
         .exports = account.exports,
         .imports = {account.imports.begin(), account.imports.end()},
         .mappings = account.mappings,
         .trace_destination = account.trace_destination,
         .trace_sampling = account.trace_sampling > 0 ? account.trace_sampling : 100,
         .jetstream_tiers = {},
         .max_leafnodes = account.max_leafnodes});
  }
  for (const User& user : config.users) {
    access.users.push_back({.name = user.name,
                            .password = user.password,
                            .nkey = user.nkey,
                            .connection_types = user.connection_types,
                            .permissions = RulesOf(user.permissions.value_or(Permissions())),
                            .account = user.account,
                            .proxy_required = user.proxy_required});
  }
  return access;
}

}  // namespace martlet::config
