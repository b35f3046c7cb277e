// Admits a client by a user JWT, its own or one from an auth callout, and watches over its
// validity.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "accounts/version.h"
#include "auth/user_claims.h"
#include "base/timer_wheel.h"
#include "session/account_lookup.h"
#include "session/login/client_login.h"

namespace martlet::auth {
struct CalloutService;
}  // namespace martlet::auth

namespace martlet::session {

/// Serves one CONNECT. It may wait for the resolver, then for a callout service, then for the
/// resolver again. After the answer kLater it passes the final one to the session itself.
///
/// Signatures are checked once. Changes of the account are compared with the claims that it keeps.
///
/// Ownership: owned by the client's ClientLogin.
/// Thread:    its shard's.
/// Source:    reference processClientOrLeafAuthentication, processClientOrLeafCallout.
class JwtLogin {
 public:
  using Answer = ClientLogin::Answer;

  JwtLogin(ClientSession& client, ClientLogin& login) : client_(client), login_(login) {}
  ~JwtLogin();
  JwtLogin(const JwtLogin&) = delete;
  JwtLogin& operator=(const JwtLogin&) = delete;

  /// In operator mode: judges the JWT of the CONNECT, or else the default sentinel.
  Answer Begin();
  /// Passes the CONNECT to the service of the configuration, or of the sentinel's account.
  Answer AskService();
  /// After a reload.
  Answer Recheck();

  void OnAccountLookedUp(const AccountLookup& lookup);
  void OnResponse(std::string_view body);
  /// Closes the client or changes its user, as the new version of its account demands.
  void OnAccountChanged(const accounts::Version* before);

  /// Writes fields into the caller's group.
  void Export(handover::Writer& out) const;
  /// Returns false unless the client had been admitted.
  bool Import(handover::Reader& in);
  /// Compares an imported login with its account as that is now.
  void OnTakenOver();

  /// The client's own JWT, or the default sentinel.
  const std::string& token() const { return token_; }
  /// The public key in that. Empty if it is not valid, and after a callout.
  std::string_view key() const { return is_from_callout_ ? std::string_view() : user_.key; }
  JwtFacts facts() const;

 private:
  enum class Stage : uint8_t { kRefused, kLookingUp, kAsking, kAdmitted };

  const accounts::Version* FindAccount(std::string_view name) const;
  // Nothing: the service is gone.
  std::optional<auth::CalloutService> Service() const;
  bool IsPinnedOut(const std::string& account) const;

  Answer EnterAccount(bool may_look_up);
  Answer EnterConfiguredAccount();
  // The checks that do not depend on the mode.
  Answer Admit(auth::UserTerms terms, const accounts::Version& account);
  Answer Grant(auth::UserTerms terms, const accounts::Version& account);
  Answer Refuse(std::string_view why,
                proto::CloseReason reason = proto::CloseReason::kAuthenticationFailure);

  // Returns false if the client has been closed.
  bool KeepsStanding(const auth::AccountClaims& before, const accounts::Version* account);
  void Regrant(const accounts::Version& account);
  void End(std::string_view error, proto::CloseReason reason);
  void ArmForExpiry();
  void OnTimer();

  ClientSession& client_;
  ClientLogin& login_;
  Stage stage_ = Stage::kRefused;
  bool is_from_callout_ = false;
  bool is_bearer_ = false;
  bool has_missed_change_ = false;  // of its account, during an upgrade
  // That of its own JWT, or of the service. It is told of a refusal.
  std::optional<AccountId> first_account_;
  std::string token_;
  auth::UserClaims user_;
  std::string asked_key_;  // which the response must name
  int64_t ends_ = 0;       // Unix seconds; 0: never
  base::Timer timer_ = base::Timer::Bind<&JwtLogin::OnTimer>(this);
};

}  // namespace martlet::session
