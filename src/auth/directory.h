// The users who may connect, and the proof that each has to give.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <martlet/options.h>

#include "auth/certificate_users.h"
#include "auth/permissions.h"
#include "base/hash.h"
#include "proto/tls_facts.h"

namespace martlet::auth {

/// The credentials in a client's CONNECT. All except user and nkey are secrets.
struct Credentials {
  std::string user;
  std::string password;
  std::string token;
  std::string nkey;
  std::string signature;
  // The client's, which tells its user where `verify_and_map` is on. Null: none.
  const proto::TlsFacts::Certificate* certificate = nullptr;
  std::string proxy_signature;  // of the nonce, by the proxy between
  // What an earlier verdict has found, so that each signature is checked once.
  std::string proven_proxy;  // the key that has made `proxy_signature`; empty: not known
  bool is_nkey_proven = false;

  bool none() const { return user.empty() && password.empty() && token.empty() && nkey.empty(); }
};

/// `type` is a name as in the configuration: "STANDARD".
bool MayUse(const UserOptions& user, std::string_view type);
/// Whether the user has no password because a certificate is wanted instead.
bool NeedsCertificate(const AccessOptions& access, const UserOptions& user);

/// The account of a user, and the limits that its connections have there. Less than 0: none.
struct Membership {
  std::string name;  // empty for the global account
  int64_t max_connections = -1;
  int64_t max_subscriptions = -1;
  int64_t max_payload_bytes = -1;
};

/// A user, or the holder of the token. Immutable.
struct User {
  User(const UserOptions& user, const AccountOptions& its_account)
      : User(user, Membership{its_account.name, its_account.max_connections,
                              its_account.max_subscriptions, its_account.max_payload_bytes}) {}
  User(UserOptions user, Membership membership)
      : options(std::move(user)),
        account(std::move(membership)),
        permissions(options.permissions) {}

  bool MayUse(std::string_view type) const { return auth::MayUse(options, type); }

  const UserOptions options;
  const Membership account;
  const Permissions permissions;
};
using UserPointer = std::shared_ptr<const User>;

/// The answer to a client that wants to connect.
struct Verdict {
  enum class Kind : uint8_t {
    kRefused,
    kAccepted,
    kHashed,  // accepted if `password` belongs to the hash in user->options.password
  };
  // Why a client is refused that may have the right credentials.
  enum class Fault : uint8_t { kNone, kProxyNotTrusted, kProxyRequired };
  Kind kind = Kind::kRefused;
  UserPointer user;                // null if no authentication is required
  std::string_view password;       // of the credentials
  bool by_certificate = false;     // the user that CONNECT names does not count
  std::vector<std::string> notes;  // for the log, at debug level
  Fault fault = Fault::kNone;
  std::string proxy;  // the key of the trusted proxy between; empty: none
  UserPointer named;  // the user that the credentials name, even if they are wrong; null: none
};

/// All users of a configuration. Never changes; a reload creates another one.
///
/// Thread: any.
/// Source: docs/internals/spec/subjects-and-routing.md section 8; reference
///         processClientOrLeafAuthentication.
class Directory {
 public:
  /// For connections of one type, named as in `allowed_connection_types`.
  explicit Directory(const AccessOptions& options, std::string_view type = "STANDARD");

  /// Whether clients have to authenticate.
  bool required() const {
    return only_ != nullptr || !users_.empty() || !nkeys_.empty() || takes_jwts_ || has_callout_;
  }
  /// Whether a client without credentials would be refused, as its first INFO says.
  bool refuses_strangers() const { return required() && no_auth_user_ == nullptr; }
  /// Whether the first INFO contains a challenge for clients to sign.
  bool wants_nonce() const { return !nkeys_.empty() || !trusted_proxies_.empty() || takes_jwts_; }
  bool takes_jwts() const { return takes_jwts_; }
  bool has_callout() const { return has_callout_; }

  /// Decides about a client. `nonce` is the challenge that it was sent. In operator mode it accepts
  /// nobody, and only tells the proxy.
  Verdict Judge(const Credentials& credentials, std::string_view nonce) const;
  /// Whether there is such a user, by name or nkey.
  bool Knows(const User& user) const;
  /// Null: the list of users has none of this name.
  UserPointer UserNamed(std::string_view name) const { return Find(users_, name); }

 private:
  using Users = absl::flat_hash_map<std::string, UserPointer, base::TextHash, std::equal_to<>>;

  static UserPointer Find(const Users& users, std::string_view name);
  Verdict JudgeUser(const Credentials& credentials, std::string_view nonce) const;
  Verdict JudgeCertificate(const Credentials& credentials) const;

  const std::string type_;
  Users users_;            // by name
  Users nkeys_;            // by public key
  UserPointer only_;       // of a configuration with a single user or a token
  bool by_token_ = false;  // `only_` has no name, and its password is the token
  UserPointer no_auth_user_;
  std::optional<CertificateUsers> by_certificate_;  // none: certificates do not count here
  absl::flat_hash_set<std::string> need_certificate_;
  bool global_is_open_ = false;
  bool takes_jwts_ = false;
  bool has_callout_ = false;
  bool proxy_required_ = false;               // of clients that name no user
  std::vector<std::string> trusted_proxies_;  // public keys
};

}  // namespace martlet::auth
