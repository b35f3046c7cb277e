// A configuration: the settings of a server, read from a file.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "base/value_members.h"
#include "config/blocks.h"
#include "config/environment.h"
#include "config/parser.h"
#include "config/problems.h"
#include "config/value.h"

namespace martlet::config {

/// A key that requests a feature which this release lacks.
struct Need {
  Location where;
  std::string key;      // as written in the file
  std::string feature;  // "TLS"
};

/// The whole content of a file. Members that the file does not set keep their defaults.
struct Config {
  DECLARE_VALUE_MEMBERS(Config);

  Options options;
  std::string digest;  // "sha256:..."

  Authorization authorization;
  bool has_authorization = false;
  bool has_auth_timeout = false;
  std::string no_auth_user;
  std::string system_account;
  bool no_system_account = false;
  std::vector<Account> accounts;
  Location accounts_at;
  std::vector<std::string> trusted_proxies;
  std::vector<User> users;  // of accounts and of the authorization block, also those with nkeys
  std::vector<MappingOptions> mappings;  // for the global account
  std::vector<TrustedOperator> operators;
  std::vector<std::string> trusted_keys;
  std::vector<std::string> pinned_accounts;
  std::string default_sentinel;
  Cluster cluster;
  std::optional<Tls> tls;
  bool allow_non_tls = false;
  Websocket websocket;
  Mqtt mqtt;
  std::string store_dir;
  bool has_stream_shards = false;  // else a member of a cluster chooses by its CPUs
  bool has_leaf_user_list = false;

  std::vector<Need> needs;
  std::vector<Need> ocsp_store_needs;  // they count only if ocsp_peer uses the cache
  std::vector<Need> extension_needs;   // they count only with JetStream and remotes
  // Warnings for the log about keys that are not applied as written. Unlike those in Problems, they
  // do not fail -t.
  std::vector<std::string> ignored;
};

/// The result of reading a file. If there are errors, `config` must not be used. Warnings do not
/// prevent that.
struct ReadResult {
  Config config;
  Problems problems;
  Map values;  // the parsed file, for `config explain`
};

/// Reads a configuration file. The status reports a syntax error or an unreadable file. There is at
/// most one, in the reference's words. All other faults are in the problems.
///
/// Source:     docs/internals/spec/config-and-cli.md sections 2 and 3; reference server/opts.go.
absl::StatusOr<ReadResult> ReadConfig(const std::string& path, Environment& environment,
                                      const ParseLimits& limits = {});

enum class Support : uint8_t { kYes, kIgnored, kNo };

/// A row in the tables of keys, for documents.
struct KeyInfo {
  std::string block;  // "", "cluster", "cluster.authorization"
  std::vector<std::string> names;
  std::string type;
  std::string default_value;
  bool hot = false;
  std::string help;
  bool increase_only = false;  // with `hot`
  Support support = Support::kYes;
};
std::vector<KeyInfo> AllKeys();

}  // namespace martlet::config
