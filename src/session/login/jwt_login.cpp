#include "session/login/jwt_login.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "auth/callout_messages.h"
#include "auth/callout_rules.h"
#include "auth/jwt_users.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "resolver/trust.h"
#include "session/client/client_session.h"
#include "session/listener_table.h"
#include "session/login/auth_callouts.h"
#include "session/system/system_events.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;

// A signature takes about as long to check.
constexpr uint64_t kSignatureSteps = ShardContext::kShareSteps / 16;

int64_t UnixSecondsNow() { return base::UnixNanoseconds() / 1'000'000'000; }

std::string_view ErrorText(const absl::Status& status) {
  return {status.message().data(), status.message().size()};
}

bool HasCallout(const auth::AccountClaims& account) { return !account.callout.auth_users.empty(); }

bool ServesCallout(const auth::AccountClaims& account, const std::string& user) {
  return std::ranges::find(account.callout.auth_users, user) != account.callout.auth_users.end();
}

// Whether the users of an account may be granted something else now.
bool GrantsDiffer(const accounts::Version& before, const accounts::Version& now) {
  if (before.options().max_subscriptions != now.options().max_subscriptions ||
      before.options().max_payload_bytes != now.options().max_payload_bytes) {
    return true;
  }
  const auth::AccountClaims* const a = before.claims();
  const auth::AccountClaims* const b = now.claims();
  return a != nullptr && b != nullptr &&
         (a->default_permissions != b->default_permissions || a->name != b->name ||
          a->tags != b->tags || a->callout != b->callout);
}

}  // namespace

JwtLogin::~JwtLogin() {
  if (stage_ == Stage::kAsking) client_.context().callouts->Forget(client_.id());
}

const accounts::Version* JwtLogin::FindAccount(std::string_view name) const {
  const std::optional<AccountId> id = client_.context().accounts.Find(name);
  return id ? client_.context().versions.Find(*id) : nullptr;
}

bool JwtLogin::IsPinnedOut(const std::string& account) const {
  const Options& options = client_.context().settings->options;
  const std::vector<std::string>& pinned = options.access.pinned_accounts;
  return !pinned.empty() && account != options.system_account &&
         std::ranges::find(pinned, account) == pinned.end();
}

JwtLogin::Answer JwtLogin::Begin() {
  const std::string& sentinel = client_.context().settings->options.access.default_sentinel;
  token_ = login_.connect_->jwt;
  if (!sentinel.empty() && !auth::LooksLikeUserJwt(token_)) token_ = sentinel;
  if (token_.empty()) return Refuse("Authentication requires a user JWT");
  client_.context().operation_steps += 2 * kSignatureSteps;
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token_);
  absl::StatusOr<auth::UserClaims> user = jwt.ok() ? auth::ReadUserClaims(*jwt) : jwt.status();
  if (!user.ok()) return Refuse("User JWT not valid: " + std::string(user.status().message()));
  user_ = *std::move(user);
  token_ = auth::WithoutLineEnds(token_);
  if (IsPinnedOut(user_.account())) {
    client_.context().stats.pinned_account_fails.Add();
    return Refuse("Account " + user_.account() + " not listed as operator pinned account");
  }
  return EnterAccount(true);
}

JwtLogin::Answer JwtLogin::EnterAccount(bool may_look_up) {
  ShardContext& context = client_.context();
  const accounts::Version* const account = FindAccount(user_.account());
  const auth::AccountClaims* const claims = account == nullptr ? nullptr : account->claims();
  const bool is_expired = claims != nullptr && claims->IsExpiredAt(UnixSecondsNow());
  // The system account has a stand-in until its JWT is known, so that somebody can push that into a
  // directory. A web server needs no push, and its failure must not hide revocations.
  const bool is_stand_in = claims != nullptr && claims->jwt.empty();
  const ResolverOptions::Kind kind = context.settings->options.resolver.kind;
  const bool has_directory =
      kind == ResolverOptions::Kind::kFull || kind == ResolverOptions::Kind::kCache;
  const bool awaits_sync = has_directory && !context.knows_of_sync;
  // The resolver may also know a renewal.
  if ((claims == nullptr || is_expired || is_stand_in || awaits_sync) && may_look_up) {
    stage_ = Stage::kLookingUp;
    auto* const lookup = new AccountLookup{.account = user_.account(),
                                           .shard = context.shard,
                                           .client = client_.id(),
                                           .check = ++login_.check_,
                                           .error = {},
                                           .awaits_sync = awaits_sync};
    context.outbox.SendPlain(context.outbox.interconnect().control(),
                             AccountLookupRecord{.lookup = lookup});
    return Answer::kLater;
  }
  if (claims == nullptr || (is_stand_in && !has_directory))
    return Refuse("Account JWT lookup error: account missing");
  if (const TrustedOperator* const expired = resolver::ExpiredOperatorOf(
          context.settings->options.access.operators, claims->issuer, UnixSecondsNow())) {
    return Refuse(resolver::ExpiryText(*expired) + "; reload a renewed operator JWT to recover");
  }
  absl::StatusOr<auth::UserTerms> terms = auth::TermsInAccount(user_, *claims);
  if (!terms.ok()) return Refuse(ErrorText(terms.status()));
  if (!is_from_callout_) first_account_ = account->id;
  if (is_expired) return Refuse("Account JWT has expired");
  if (auth::IsRevoked(claims->revocations, user_.key, user_.issued_at)) {
    return Refuse("User authentication revoked");
  }
  if (is_from_callout_) return Admit(*std::move(terms), *account);
  is_bearer_ = terms->is_bearer;
  if (is_bearer_ && claims->disallow_bearer) return Refuse("Account does not allow bearer tokens");
  const std::string& signature = login_.credentials_.signature;
  if (!is_bearer_ && !auth::VerifyNonce(user_.key, login_.nonce(), signature)) {
    return Refuse(signature.empty() ? "Signature missing" : "Signature not verified");
  }
  return Admit(*std::move(terms), *account);
}

void JwtLogin::OnAccountLookedUp(const AccountLookup& lookup) {
  if (stage_ != Stage::kLookingUp || lookup.check != login_.check_) return;
  client_.context().knows_of_sync |= !lookup.awaits_sync;
  const bool is_unknown =
      lookup.awaits_sync || (!lookup.error.empty() && FindAccount(user_.account()) == nullptr);
  client_.OnLoginAnswer(is_unknown ? Refuse("Account JWT lookup error: " + lookup.error)
                                   : EnterAccount(false));
}

JwtLogin::Answer JwtLogin::EnterConfiguredAccount() {
  const accounts::Version* const account = FindAccount(user_.audience);
  if (account != nullptr) return Admit(user_.terms, *account);
  return Refuse("No valid account " + GoQuote(user_.audience) +
                " for auth callout response on account " +
                GoQuote(client_.context().accounts[*first_account_].name) + ": account missing");
}

JwtLogin::Answer JwtLogin::Admit(auth::UserTerms terms, const accounts::Version& account) {
  if (terms.proxy_required && login_.proxy().empty()) {
    return Refuse("proxy connection required", CloseReason::kProxyRequired);
  }
  const absl::StatusOr<int64_t> ends =
      auth::CheckArrival(user_, terms,
                         {.address = client_.identity().address().ip,
                          .connection_type = RowOf(client_.identity().listener()).connection_type,
                          .now = UnixSecondsNow()});
  if (!ends.ok()) return Refuse(ErrorText(ends.status()));
  if (!is_from_callout_ && HasCallout(*account.claims()) &&
      !ServesCallout(*account.claims(), user_.key)) {
    return AskService();
  }
  if (terms.max_subscriptions == 0 && terms.max_payload_bytes == 0) {
    client_.Log(LogLevel::kWarning,
                "User JWT allows no subscriptions and no payload: "
                "\"subs\" and \"payload\" must be -1 for no limit");
  }
  stage_ = Stage::kAdmitted;
  ends_ = *ends;
  if (ends_ != 0) ArmForExpiry();
  if (is_from_callout_ && !user_.name.empty()) login_.connect_->nkey.clear();
  return Grant(std::move(terms), account);
}

JwtLogin::Answer JwtLogin::Grant(auth::UserTerms terms, const accounts::Version& account) {
  const auto& configured = client_.context().settings->options.access.auth_callout;
  const auth::AccountClaims* const claims = account.claims();
  UserOptions user;
  if (is_from_callout_) user.name = user_.name;
  user.permissions = std::move(terms.permissions);
  if (claims != nullptr ? HasCallout(*claims)
                        : configured && auth::AccountOf(*configured) == account.name()) {
    auth::DenyCalloutSubjects(claims != nullptr && ServesCallout(*claims, user_.key),
                              user.permissions);
  }
  return login_.Accept(std::make_shared<const auth::User>(
      std::move(user), auth::MembershipOf(terms, account.options())));
}

JwtLogin::Answer JwtLogin::Refuse(std::string_view why, CloseReason reason) {
  // Parts of it may be a stranger's text.
  constexpr size_t kReasonBytesMax = 512;
  std::string line(why.substr(0, kReasonBytesMax));
  std::ranges::replace_if(
      line, [](char c) { return static_cast<uint8_t>(c) < ' '; }, ' ');
  const bool was_asked = !asked_key_.empty();
  client_.Log(was_asked ? LogLevel::kWarning : LogLevel::kError, line);
  stage_ = Stage::kRefused;
  login_.refusal_ = reason;
  if (first_account_)
    TellAccountOfRefusal(client_, *first_account_, was_asked ? line : Name(reason));
  return Answer::kNo;
}

std::optional<auth::CalloutService> JwtLogin::Service() const {
  const ShardContext& context = client_.context();
  const AccessOptions& access = context.settings->options.access;
  if (access.operators.empty()) {
    if (!access.auth_callout) return std::nullopt;
    const AuthCalloutOptions& callout = *access.auth_callout;
    return auth::CalloutService{auth::AccountOf(callout), callout.issuer, callout.xkey};
  }
  const accounts::Version* const account = context.versions.Find(*first_account_);
  const auth::AccountClaims* const claims = account == nullptr ? nullptr : account->claims();
  if (claims == nullptr || account->is_expired || !HasCallout(*claims)) return std::nullopt;
  return auth::CalloutService{account->name(), account->name(), claims->callout.xkey, claims};
}

JwtLogin::Answer JwtLogin::AskService() {
  ShardContext& context = client_.context();
  const std::optional<auth::CalloutService> service = Service();
  const accounts::Version* const account = service ? FindAccount(service->account) : nullptr;
  if (account == nullptr) return Refuse("No valid account for auth callout request");
  first_account_ = account->id;
  if (context.callouts->IsFull(account->id)) {
    return Refuse("Too many pending auth callout requests on account " + GoQuote(account->name()));
  }
  // Nobody ever signs with this key, so random bytes do.
  asked_key_ = auth::EncodePublicKey(auth::NewSeed(auth::NkeyKind::kUser));
  proto::ConnectInfo connect = *login_.connect_;
  connect.jwt = token_;
  // MQTT has no other field for a JWT. Outside of operator mode only the service judges it.
  if (token_.empty() && client_.identity().is_mqtt() && auth::LooksLikeUserJwt(connect.pass))
    connect.jwt = connect.pass;
  const uint64_t timeout_ms = client_.auth_timeout_ms();
  const int64_t now_ms = base::UnixNanoseconds() / 1'000'000;
  context.operation_steps += kSignatureSteps;
  proto::ServerInfo server = context.settings->info;
  // INFO names only a cluster that has a port.
  if (server.cluster.empty()) server.cluster = context.settings->options.cluster.name;
  absl::StatusOr<auth::CalloutMessage> message =
      auth::WriteCalloutRequest({.server = server,
                                 .server_tags = context.settings->options.server_tags,
                                 .connect = connect,
                                 .user_key = asked_key_,
                                 .client_id = client_.id(),
                                 .address = client_.identity().address().ip,
                                 .nonce = login_.nonce(),
                                 .client_type = client_.identity().type(),
                                 .mqtt_client = client_.identity().mqtt_client(),
                                 .is_leaf_link = client_.is_leaf_link(),
                                 .tls = client_.identity().tls(),
                                 .sentinel = token_.empty() ? nullptr : &user_,
                                 .now = now_ms / 1000,
                                 .expires = (now_ms + static_cast<int64_t>(timeout_ms)) / 1000},
                                *service, *context.identity);
  if (!message.ok()) return Refuse(ErrorText(message.status()));
  context.callouts->Ask(account->id, client_.id(), std::move(message->headers),
                        std::move(message->body));
  context.timers.Arm(timer_, timeout_ms);
  stage_ = Stage::kAsking;
  return Answer::kLater;
}

void JwtLogin::OnResponse(std::string_view body) {
  timer_.Disarm();
  const std::optional<auth::CalloutService> service = Service();
  if (!service) return client_.OnLoginAnswer(Refuse("The auth callout has been removed"));
  absl::StatusOr<auth::UserClaims> user = auth::ReadCalloutResponse(
      body, asked_key_, *service, *client_.context().identity, UnixSecondsNow());
  if (!user.ok()) return client_.OnLoginAnswer(Refuse(ErrorText(user.status())));
  user_ = *std::move(user);
  is_from_callout_ = true;
  is_bearer_ = false;
  client_.OnLoginAnswer(service->claims != nullptr ? EnterAccount(true) : EnterConfiguredAccount());
}

JwtLogin::Answer JwtLogin::Recheck() {
  if (stage_ == Stage::kRefused) return Answer::kNo;
  if (stage_ != Stage::kAdmitted) return Answer::kLater;
  const std::string& account = client_.context().accounts[*first_account_].name;
  if (token_.empty() || !IsPinnedOut(account)) return Answer::kYes;
  return Refuse("Account " + account + " not listed as operator pinned account");
}

void JwtLogin::OnAccountChanged(const accounts::Version* before) {
  if (stage_ != Stage::kAdmitted || before == nullptr) return;
  const accounts::Version* const account = client_.context().versions.Find(before->id);
  if (before->claims() != nullptr) {
    if (!KeepsStanding(*before->claims(), account)) return;
  } else if (account == nullptr) {
    return client_.Close(CloseReason::kClientClosed);
  }
  if (GrantsDiffer(*before, *account)) Regrant(*account);
}

// Source: reference updateAccountClaimsWithRefresh.
bool JwtLogin::KeepsStanding(const auth::AccountClaims& before, const accounts::Version* account) {
  const auth::AccountClaims* const claims = account == nullptr ? nullptr : account->claims();
  if (claims == nullptr || account->is_expired) {
    End("Account Authentication Expired", CloseReason::kAuthenticationExpired);
  } else if (is_bearer_ && claims->disallow_bearer) {
    client_.OnLoginAnswer(Refuse("Bearer User JWT not allowed"));
  } else if (auth::IsRevoked(claims->revocations, user_.key, user_.issued_at)) {
    End("User Authentication Revoked", CloseReason::kCredentialsRevoked);
  } else if (!auth::KeepsSigner(user_, before, *claims)) {
    // Without an error, so that the client connects again and gets the new scope.
    client_.Log(LogLevel::kInfo, "The signing key of the user JWT has been removed or changed");
    client_.Close(CloseReason::kAuthenticationFailure);
  }
  return !client_.closing();
}

void JwtLogin::Regrant(const accounts::Version& account) {
  absl::StatusOr<auth::UserTerms> terms = user_.terms;
  if (account.claims() != nullptr) terms = auth::TermsInAccount(user_, *account.claims());
  client_.OnLoginAnswer(terms.ok() ? Grant(*std::move(terms), account)
                                   : Refuse(ErrorText(terms.status())));
}

void JwtLogin::End(std::string_view error, CloseReason reason) {
  client_.Log(LogLevel::kInfo, error);
  client_.SendError(error);
  client_.Close(reason);
}

void JwtLogin::ArmForExpiry() {
  // Timers count running time, and the wall clock may be set.
  constexpr int64_t kCheckSeconds = 60;
  const int64_t now_ms = base::UnixNanoseconds() / 1'000'000;
  const int64_t due_ms = std::min(ends_, now_ms / 1000 + kCheckSeconds) * 1000;
  client_.context().timers.Arm(timer_,
                               static_cast<uint64_t>(std::max<int64_t>(due_ms - now_ms, 1)));
}

void JwtLogin::OnTimer() {
  if (client_.closing()) return;
  if (stage_ == Stage::kAsking) {
    client_.context().callouts->Forget(client_.id());
    return client_.OnLoginAnswer(
        Refuse("Authorization callout response not received in time on account " +
               GoQuote(client_.context().accounts[*first_account_].name)));
  }
  if (UnixSecondsNow() < ends_) return ArmForExpiry();
  End("User Authentication Expired", CloseReason::kAuthenticationExpired);
}

JwtFacts JwtLogin::facts() const {
  if (stage_ != Stage::kAdmitted) return {};
  const bool has_signing_key = !user_.issuer_account.empty();
  return {.jwt = is_from_callout_ || is_bearer_ ? std::string() : token_,
          .issuer_key =
              has_signing_key ? user_.issuer : client_.context().accounts[login_.account()].name,
          .name = user_.name,
          .tags = user_.tags,
          .expires = ends_};
}

}  // namespace martlet::session
