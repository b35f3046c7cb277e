// The tables of keys. Documents and completions are generated from them.
#pragma once

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "config/config.h"
#include "config/reading.h"

namespace martlet::config {

std::span<const Key<Config>> ServerKeys();
std::span<const Key<Tls>> TlsKeys();
std::span<const Key<Authorization>> AuthorizationKeys();
std::span<const Key<Permissions>> PermissionKeys();
std::span<const Key<User>> UserKeys();
std::span<const Key<Cluster>> ClusterKeys();
std::span<const Key<GatewayOptions>> GatewayKeys();
std::span<const Key<LeafOptions>> LeafKeys();
std::span<const Key<Websocket>> WebsocketKeys();
std::span<const Key<Mqtt>> MqttKeys();
std::span<const Key<UnixSocketOptions>> UnixSocketKeys();
std::span<const Key<JetStreamOptions>> JetStreamKeys();
std::span<const Key<Account>> AccountJetStreamKeys();

/// Adds the rows of a table to the list for documents.
template <class Block>
void AppendKeys(const std::string& block, std::span<const Key<Block>> keys,
                std::vector<KeyInfo>& out) {
  for (const Key<Block>& key : keys) {
    KeyInfo info{.block = block,
                 .names = {},
                 .type = std::string(key.type),
                 .default_value = std::string(key.default_value),
                 .hot = key.reload == kHot || key.reload == kIncreaseOnly,
                 .help = std::string(key.help),
                 .increase_only = key.reload == kIncreaseOnly};
    if (key.reload == kNoEffect) info.support = Support::kIgnored;
    if (key.reload == kUnsupported) info.support = Support::kNo;
    for (const std::string_view name : key.names) {
      if (!name.empty()) info.names.emplace_back(name);
    }
    out.push_back(std::move(info));
  }
}
/// The same for these blocks and the blocks inside them.
void AppendJetStreamKeys(std::vector<KeyInfo>& out);
void AppendGatewayKeys(std::vector<KeyInfo>& out);
void AppendLeafKeys(std::vector<KeyInfo>& out);
void AppendRemoteKeys(std::vector<KeyInfo>& out);
void AppendAccountKeys(std::vector<KeyInfo>& out);

SubjectRules RulesOf(const std::optional<SubjectPermission>& permission);
/// Collects everything that the configuration says about who may connect.
AccessOptions AccessOf(const Config& config);
WebsocketOptions WebsocketOf(const Config& config);
MqttOptions MqttOf(const Config& config);
/// Returns why no socket can be created with these options, or an empty text.
std::string CheckUnixSocket(const UnixSocketOptions& options);
TlsOptions TlsOf(const std::optional<Tls>& from);
/// The same for routes and gateways, where both sides always show a certificate.
TlsOptions TlsBetweenServers(const std::optional<Tls>& from);

/// Replaces the placeholders. Returns what is wrong with the mapping as a whole; empty: nothing.
std::string FinishMapping(std::string_view account, MappingOptions& mapping);
/// Resolves exports and imports after all accounts have been read.
/// Returns the errors.
std::vector<std::string> FinishAccounts(Config& config);
/// Takes the system account and the resolver from the operators, unless the file names its own.
void FinishOperators(Config& config);

}  // namespace martlet::config
