#include "auth/directory.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "auth/bcrypt.h"
#include "auth/callout_rules.h"
#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/secret.h"
#include "subject/account.h"

namespace martlet::auth {
namespace {

Verdict VerdictOn(const UserPointer& named, bool is_accepted) {
  if (!is_accepted) return {.named = named};
  return {.kind = Verdict::Kind::kAccepted, .user = named, .named = named};
}

Verdict Compare(const UserPointer& user, std::string_view secret) {
  const std::string& wanted = user->options.password;
  if (!IsBcrypt(wanted)) return VerdictOn(user, base::SameSecret(wanted, secret));
  return {.kind = Verdict::Kind::kHashed, .user = user, .password = secret, .named = user};
}

UserPointer MakeUser(const UserOptions& user, const AccountOptions& account,
                     const std::optional<AuthCalloutOptions>& callout) {
  const std::string_view name =
      account.name.empty() ? subject::kGlobalAccountName : std::string_view(account.name);
  if (!callout || name != AccountOf(*callout)) return std::make_shared<const User>(user, account);
  UserOptions restricted = user;
  DenyCalloutSubjects(IsAuthUser(*callout, user), restricted.permissions);
  return std::make_shared<const User>(restricted, account);
}

}  // namespace

bool MayUse(const UserOptions& user, std::string_view type) {
  const std::vector<std::string>& types = user.connection_types;
  return types.empty() || std::find(types.begin(), types.end(), type) != types.end();
}

bool NeedsCertificate(const AccessOptions& access, const UserOptions& user) {
  const std::vector<std::string>& types = access.certificate_types;
  return user.nkey.empty() && user.password.empty() && user.name != access.no_auth_user &&
         std::any_of(types.begin(), types.end(),
                     [&](const std::string& type) { return MayUse(user, type); });
}

Directory::Directory(const AccessOptions& options, std::string_view type)
    : type_(type),
      global_is_open_(options.global_is_open && options.user.empty() && options.token.empty()),
      takes_jwts_(!options.operators.empty()),
      has_callout_(options.auth_callout.has_value()),
      proxy_required_(options.proxy_required),
      trusted_proxies_(options.trusted_proxies) {
  absl::flat_hash_map<std::string_view, const AccountOptions*> accounts;
  for (const AccountOptions& account : options.accounts) accounts.emplace(account.name, &account);
  const AccountOptions global;
  const std::vector<std::string>& with_certificate = options.certificate_types;
  const bool maps =
      std::find(with_certificate.begin(), with_certificate.end(), type) != with_certificate.end();
  for (const UserOptions& user : options.users) {
    if (maps && user.nkey.empty()) {
      if (!by_certificate_) by_certificate_.emplace();
      if (auth::MayUse(user, type)) by_certificate_->Add(user.name);
    } else if (NeedsCertificate(options, user)) {
      need_certificate_.insert(user.name);
    }
    const auto account = accounts.find(user.account);
    // In operator mode a user of the leaf port names an account that only the resolver knows.
    AccountOptions unlisted;
    unlisted.name = user.account;
    const bool has_nkey = !user.nkey.empty();
    (has_nkey ? nkeys_ : users_)
        .emplace(has_nkey ? user.nkey : user.name,
                 MakeUser(user, account == accounts.end() ? unlisted : *account->second,
                          options.auth_callout));
  }
  if (!options.no_auth_user.empty()) {
    no_auth_user_ = Find(users_, options.no_auth_user);
    if (no_auth_user_ == nullptr) no_auth_user_ = Find(nkeys_, options.no_auth_user);
  }
  UserOptions only;
  only.proxy_required = options.proxy_required;
  if (!options.token.empty()) {
    by_token_ = true;
    only.password = options.token;
  } else if (!options.user.empty()) {
    only.name = options.user;
    only.password = options.password;
  } else {
    return;
  }
  only_ = MakeUser(only, global, options.auth_callout);
}

UserPointer Directory::Find(const Users& users, std::string_view name) {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : found->second;
}

bool Directory::Knows(const User& user) const {
  return user.options.nkey.empty() ? users_.contains(user.options.name)
                                   : nkeys_.contains(user.options.nkey);
}

// Source: docs/internals/spec/tls-and-websocket.md section 4, "Trusted proxies".
Verdict Directory::Judge(const Credentials& credentials, std::string_view nonce) const {
  std::string proxy;
  if (!trusted_proxies_.empty() && !credentials.proxy_signature.empty()) {
    const auto signer =
        std::find_if(trusted_proxies_.begin(), trusted_proxies_.end(), [&](const std::string& key) {
          if (!credentials.proven_proxy.empty()) return key == credentials.proven_proxy;
          return VerifyNonce(key, nonce, credentials.proxy_signature);
        });
    if (signer == trusted_proxies_.end()) {
      Verdict verdict;
      verdict.fault = Verdict::Fault::kProxyNotTrusted;
      return verdict;
    }
    proxy = *signer;
  }
  Verdict verdict = JudgeUser(credentials, nonce);
  // A callout could accept credentials that are wrong here, but cannot waive the proxy.
  const UserPointer& user = has_callout_ ? verdict.named : verdict.user;
  const bool needs_proxy =
      user != nullptr ? user->options.proxy_required : has_callout_ && proxy_required_;
  if (needs_proxy && proxy.empty()) {
    verdict = {};
    verdict.fault = Verdict::Fault::kProxyRequired;
  }
  verdict.proxy = std::move(proxy);
  return verdict;
}

Verdict Directory::JudgeUser(const Credentials& credentials, std::string_view nonce) const {
  if (!required()) return {Verdict::Kind::kAccepted, nullptr, {}};
  if (takes_jwts_) return {};
  if (by_certificate_ && (credentials.nkey.empty() || nkeys_.empty())) {
    return JudgeCertificate(credentials);
  }
  if (credentials.none() && no_auth_user_ != nullptr) {
    return VerdictOn(no_auth_user_, no_auth_user_->MayUse(type_));
  }
  if (credentials.none() && global_is_open_) return {Verdict::Kind::kAccepted, nullptr, {}};
  if (!credentials.nkey.empty() && !nkeys_.empty()) {
    const UserPointer user = Find(nkeys_, credentials.nkey);
    return VerdictOn(user, user != nullptr && user->MayUse(type_) &&
                               (credentials.is_nkey_proven ||
                                VerifyNonce(credentials.nkey, nonce, credentials.signature)));
  }
  if (!credentials.user.empty() && !users_.empty()) {
    const UserPointer user = Find(users_, credentials.user);
    if (user == nullptr || !user->MayUse(type_)) return VerdictOn(user, false);
    if (need_certificate_.contains(credentials.user)) {
      Verdict verdict = VerdictOn(user, false);
      verdict.notes = {"User " + base::GoQuote(credentials.user) +
                       " requires a client certificate"};
      return verdict;
    }
    return Compare(user, credentials.password);
  }
  if (only_ == nullptr) return {};
  if (by_token_) return Compare(only_, credentials.token);
  return credentials.user == only_->options.name ? Compare(only_, credentials.password) : Verdict{};
}

// The password is compared all the same.
Verdict Directory::JudgeCertificate(const Credentials& credentials) const {
  std::vector<std::string> notes;
  std::optional<std::string> name;
  if (credentials.certificate == nullptr) {
    notes.emplace_back("User required in cert, no TLS connection state");
  } else {
    name = by_certificate_->Find(*credentials.certificate,
                                 [&](std::string line) { notes.push_back(std::move(line)); });
  }
  Verdict verdict;
  if (name) verdict = Compare(Find(users_, *name), credentials.password);
  verdict.by_certificate = name.has_value();
  verdict.notes = std::move(notes);
  return verdict;
}

}  // namespace martlet::auth
