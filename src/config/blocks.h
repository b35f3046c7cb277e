// The contents of the configuration's blocks. Plain data, as in the file: a zero value means that
// the file does not set it, and the default applies.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/url.h"
#include "config/value.h"

namespace martlet::config {

using std::chrono::nanoseconds;

struct Tls {
  std::string cert_file;
  std::string key_file;
  std::string ca_file;
  struct Pair {
    std::string cert_file;
    std::string key_file;
  };
  std::vector<Pair> certificates;
  bool insecure = false;
  bool verify = false;
  bool verify_optional = false;
  bool verify_and_map = false;
  bool check_known_urls = false;
  bool allow_insecure_ciphers = false;
  std::vector<std::string> cipher_suites;      // empty: the default ones
  std::vector<std::string> curve_preferences;  // the same
  double timeout_seconds = 0;
  int64_t connections_per_second = 0;
  std::vector<std::string> pinned_certs;  // hex, in lower case
  bool handshake_first = false;
  nanoseconds handshake_first_fallback{0};
  std::string min_version;
  OcspPeerOptions ocsp_peer;
  std::string cert_store;  // Windows
};

struct SubjectPermission {
  std::optional<std::vector<std::string>> allow;
  std::optional<std::vector<std::string>> deny;
};
struct ResponsePermission {
  int64_t messages_max = 1;
  nanoseconds expires = std::chrono::minutes(2);
};
struct Permissions {
  std::optional<SubjectPermission> publish;    // for routes: import
  std::optional<SubjectPermission> subscribe;  // for routes: export
  std::optional<ResponsePermission> response;
};

struct User {
  std::string name;
  std::string password;
  std::string nkey;  // name and password are then empty
  std::string account;
  std::optional<Permissions> permissions;
  std::vector<std::string> connection_types;
  bool proxy_required = false;
};

struct Authorization {
  std::string user;
  std::string password;
  std::string token;
  std::string alternate_password;  // for routes and gateways
  std::string nkey;                // for leaf nodes
  std::string account;             // for leaf nodes
  double timeout_seconds = 0;
  std::optional<std::vector<User>> users;  // without users that have nkeys
  std::vector<User> nkeys;
  std::optional<Permissions> default_permissions;
  std::optional<AuthCalloutOptions> callout;
  bool proxy_required = false;
};

struct Compression {
  std::string mode;
  std::vector<nanoseconds> rtt_thresholds;
};

struct Listen {
  std::string host;
  int64_t port = 0;
};

struct Cluster {
  bool given = false;
  std::string name;
  Listen listen;
  std::string user;
  std::string password;
  std::string alternate_password;
  double auth_timeout_seconds = 0;
  std::optional<Permissions> permissions;
  std::vector<base::Url> routes;
  std::optional<Tls> tls;
  std::string advertise;
  bool no_advertise = false;
  int64_t connect_retries = 0;
  bool connect_backoff = false;
  int64_t pool_size = 0;
  std::vector<std::string> pinned_accounts;
  Compression compression;
  nanoseconds ping_interval{0};
  int ping_max = 0;
  nanoseconds write_deadline{0};
  std::string write_timeout;
  nanoseconds accept_after_mesh{0};
  bool allow_unlisted = false;
};

struct Import : ImportOptions {
  std::string prefix;  // becomes `to` when all accounts are known
};

struct Account {
  std::string name;
  std::string nkey;
  std::optional<Permissions> default_permissions;
  std::vector<ExportOptions> exports;
  std::vector<Import> imports;
  std::vector<MappingOptions> mappings;
  int64_t max_connections = -1;  // less than 0: no limit
  int64_t max_subscriptions = -1;
  int64_t max_payload_bytes = -1;
  int64_t max_leafnodes = -1;
  std::optional<AccountJetStreamOptions> jetstream;  // none: it is off
  std::string trace_destination;
  int64_t trace_sampling = 0;  // 0: not given
};

struct Websocket {
  bool given = false;
  Listen listen;
  std::string advertise;
  bool no_tls = false;
  std::optional<Tls> tls;
  bool same_origin = false;
  std::vector<std::string> allowed_origins;
  nanoseconds handshake_timeout{0};
  bool compression = false;
  Authorization authorization;
  std::string jwt_cookie;
  std::string user_cookie;
  std::string password_cookie;
  std::string token_cookie;
  std::string no_auth_user;
  std::map<std::string, std::string> headers;
  nanoseconds ping_interval{0};
};

struct Mqtt {
  Listen listen;
  std::optional<Tls> tls;
  Authorization authorization;
  MqttOptions options;  // the other keys
};

}  // namespace martlet::config
