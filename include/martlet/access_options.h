// The settings of users, accounts and permissions. A part of <martlet/options.h>.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace martlet {

/// The subjects that may pass in one direction. If `given` is false, all of them.
struct SubjectRules {
  bool given = false;
  std::vector<std::string> allow;  // empty: all except the denied ones
  std::vector<std::string> deny;
  friend bool operator==(const SubjectRules&, const SubjectRules&) = default;
};

/// The replies to a request that its receiver may publish. Numbers below 0: no limit.
struct ReplyRules {
  int64_t messages_max = 1;                                    // max
  std::chrono::nanoseconds expires = std::chrono::minutes(2);  // expires
  friend bool operator==(const ReplyRules&, const ReplyRules&) = default;
};

/// What a user may publish and subscribe to. The comment of each member names its key in
/// `permissions`.
struct PermissionRules {
  SubjectRules publish;  // publish
  // subscribe; a subject may be followed by a blank and a queue group, or a pattern for groups
  SubjectRules subscribe;
  // allow_responses; if set, an empty publish.allow means that nothing else may be published
  std::optional<ReplyRules> replies;
  friend bool operator==(const PermissionRules&, const PermissionRules&) = default;
};

/// The block `jetstream` of an account. Numbers below 0: no limit but the server's.
struct AccountJetStreamOptions {
  int64_t max_memory_bytes = -1;         // max_memory
  int64_t max_store_bytes = -1;          // max_store
  int64_t max_streams = -1;              // max_streams
  int64_t max_consumers = -1;            // max_consumers
  int64_t max_ack_pending = -1;          // max_ack_pending
  int64_t max_memory_stream_bytes = -1;  // memory_max_stream_bytes; for each stream
  int64_t max_store_stream_bytes = -1;   // store_max_stream_bytes; for each stream
  bool max_bytes_required = false;       // max_bytes_required
  friend bool operator==(const AccountJetStreamOptions&, const AccountJetStreamOptions&) = default;
};

/// An item of `exports`: subjects that other accounts may import.
struct ExportOptions {
  enum class Response : uint8_t { kSingleton, kStream, kChunked };

  std::string subject;                       // stream, or service
  bool is_service = false;                   // service
  std::vector<std::string> accounts;         // accounts; empty: all
  bool token_required = false;               // only with an activation token, in operator mode
  uint64_t account_token_position = 0;       // account_token_position; from 1, 0: none
  Response response = Response::kSingleton;  // response_type
  std::chrono::nanoseconds response_threshold{0};  // response_threshold; 0: two minutes
  std::string latency_subject;                     // latency.subject; empty: none
  int64_t latency_sampling = 0;  // latency.sampling, in per cent; 0: as the headers ask
  bool allow_trace = false;      // allow_trace, of a service
  friend bool operator==(const ExportOptions&, const ExportOptions&) = default;
};

/// An item of `imports`.
struct ImportOptions {
  std::string account;      // that exports it
  std::string subject;      // in that account
  bool is_service = false;  // service
  std::string to;           // to, or prefix and subject; `*` or `$1` for wildcards; empty: the same
  bool share = false;       // share
  bool allow_trace = false;  // allow_trace, of a stream
  friend bool operator==(const ImportOptions&, const ImportOptions&) = default;
};

/// An entry of `mappings`.
struct MappingOptions {
  struct Destination {
    std::string subject;  // destination
    int weight = 100;     // weight, in per cent
    std::string cluster;  // cluster; empty: those that have no destinations of their own
    friend bool operator==(const Destination&, const Destination&) = default;
  };

  std::string source;
  std::vector<Destination> destinations;
  friend bool operator==(const MappingOptions&, const MappingOptions&) = default;
};

/// One of `accounts`. Limits less than 0: none, but for those of the server.
struct AccountOptions {
  std::string name;
  int64_t max_connections = -1;                      // limits.max_connections
  int64_t max_subscriptions = -1;                    // limits.max_subscriptions, per connection
  int64_t max_payload_bytes = -1;                    // limits.max_payload
  std::optional<AccountJetStreamOptions> jetstream;  // jetstream; none: it is off for the account
  std::vector<ExportOptions> exports;                // exports
  std::vector<ImportOptions> imports;                // imports
  std::vector<MappingOptions> mappings;              // mappings
  std::string trace_destination;                     // msg_trace.dest; empty: none
  int64_t trace_sampling = 100;                      // msg_trace.sampling, in per cent
  // Limits by number of replicas ("R1", "R3"), in operator mode. If there are any, `jetstream` only
  // says that it is on.
  std::map<std::string, AccountJetStreamOptions> jetstream_tiers;
  int64_t max_leafnodes = -1;  // limits.max_leafnodes
  friend bool operator==(const AccountOptions&, const AccountOptions&) = default;
};

/// A user of `authorization` or of an account, who has either a name and a password or an nkey.
struct UserOptions {
  std::string name;                           // user
  std::string password;                       // password; plain, or hashed with bcrypt
  std::string nkey;                           // nkey; a public key
  std::vector<std::string> connection_types;  // allowed_connection_types; empty: all
  PermissionRules permissions;                // permissions
  std::string account;                        // empty: the global one
  bool proxy_required = false;                // proxy_required
  friend bool operator==(const UserOptions&, const UserOptions&) = default;
};

/// The block `authorization.auth_callout`: a service decides who may connect.
struct AuthCalloutOptions {
  std::string issuer;                         // issuer; the public nkey that signs its responses
  std::string account;                        // account, in which it listens; empty: the global one
  std::vector<std::string> auth_users;        // auth_users, who are not sent to it
  std::string xkey;                           // xkey; empty: requests are not encrypted
  std::vector<std::string> allowed_accounts;  // allowed_accounts; empty: all
  friend bool operator==(const AuthCalloutOptions&, const AuthCalloutOptions&) = default;
};

/// An operator, from its JWT or from `trusted_keys`.
struct TrustedOperator {
  std::string key;  // its public nkey
  std::string name;
  std::string jwt;  // empty for an item of trusted_keys
  std::vector<std::string> signing_keys;
  bool strict_signing_keys = false;  // identity keys sign neither accounts nor users
  int64_t expires = 0;               // Unix seconds; 0: never
  friend bool operator==(const TrustedOperator&, const TrustedOperator&) = default;
};

/// Who may connect. Without a user and a token everybody may.
struct AccessOptions {
  std::string user;                      // authorization.user
  std::string password;                  // authorization.password
  std::string token;                     // authorization.token
  std::vector<UserOptions> users;        // authorization.users, and those of accounts
  std::vector<AccountOptions> accounts;  // accounts
  std::string no_auth_user;              // no_auth_user; the user of clients without credentials
  // Only the system account has users, so all others need none. Ignored if `user`, `token` or
  // `no_auth_user` is set.
  bool global_is_open = false;
  // tls.verify_and_map: the types of connections whose certificate tells the user.
  std::vector<std::string> certificate_types;
  bool proxy_required = false;               // authorization.proxy_required, for a single user
  std::vector<std::string> trusted_proxies;  // proxies.trusted; their public nkeys
  std::vector<MappingOptions> mappings;      // mappings, of the global account
  std::optional<AuthCalloutOptions> auth_callout;  // authorization.auth_callout
  std::vector<TrustedOperator>
      operators;  // operator, trusted_keys; any: the server is in operator mode
  std::vector<std::string> pinned_accounts;  // resolver_pinned_accounts; empty: all may connect
  std::string default_sentinel;              // default_sentinel; the JWT of clients without one
  friend bool operator==(const AccessOptions&, const AccessOptions&) = default;
};

}  // namespace martlet
