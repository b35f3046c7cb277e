#include "session/login/client_login.h"

#include "auth/callout_rules.h"
#include "auth/jwt.h"
#include "auth/nkey.h"
#include "base/go_text.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"
#include "session/login/jwt_login.h"
#include "session/login/remote_clients.h"
#include "session/system/system_events.h"

namespace martlet::session {
namespace {

void Merge(const std::string& from, std::string& into) {
  if (!from.empty()) into = from;
}

using proto::CloseReason;

CloseReason ReasonOf(auth::Verdict::Fault fault) {
  switch (fault) {
    case auth::Verdict::Fault::kProxyNotTrusted:
      return CloseReason::kProxyNotTrusted;
    case auth::Verdict::Fault::kProxyRequired:
      return CloseReason::kProxyRequired;
    case auth::Verdict::Fault::kNone:
      break;
  }
  return CloseReason::kAuthenticationFailure;
}

// The holder of a token has none.
bool HasName(const auth::User& user) {
  return !user.options.name.empty() || !user.options.nkey.empty();
}

void TellCalloutOfRefusal(ClientSession& client, CloseReason reason) {
  ShardContext& context = client.context();
  const std::string_view name = auth::AccountOf(*context.settings->options.access.auth_callout);
  if (const auto account = context.accounts.Find(name))
    TellAccountOfRefusal(client, *account, Name(reason));
}

}  // namespace

ClientLogin::ClientLogin(ClientSession& client, bool awaited)
    : client_(client), awaited_(awaited && client.listener().directory.required()) {
  if (awaited && client.listener().directory.wants_nonce()) nonce_ = auth::NewNonce();
}

ClientLogin::ClientLogin(ClientSession& client, Link link)
    : client_(client), awaited_(link == Link::kAccepted) {
  if (awaited_) nonce_ = auth::NewNonce();
}

ClientLogin::~ClientLogin() = default;

void ClientLogin::Bind(std::string_view account) {
  if (!account.empty()) account_ = client_.context().accounts.NumberOf(account);
  client_.context().account_clients.Join(account_, client_.id(), entry_);
}

void ClientLogin::StartClock() {
  if (awaited_) client_.context().timers.Arm(timer_, client_.auth_timeout_ms());
}

bool ClientLogin::MayBeginWith(char first) {
  if (std::exchange(begun_, true) || first == 'C' || first == 'c') return true;
  const Answer answer = Judge();
  awaited_ = false;
  if (answer == Answer::kYes && user_ != nullptr) {
    proto::ConnectInfo info;
    info.user = user_->options.name;
    info.nkey = user_->options.nkey;
    client_.Identify(info);
  }
  return answer == Answer::kYes;
}

ClientLogin::Answer ClientLogin::OnConnect(proto::ConnectInfo info) {
  awaited_ = false;
  user_ = nullptr;  // it may be another one now
  // A second CONNECT changes only what it contains.
  Merge(info.user, credentials_.user);
  Merge(info.pass, credentials_.password);
  Merge(info.auth_token, credentials_.token);
  Merge(info.nkey, credentials_.nkey);
  Merge(auth::WithoutLineEnds(info.sig), credentials_.signature);
  Merge(auth::WithoutLineEnds(info.proxy_sig), credentials_.proxy_signature);
  credentials_.proven_proxy.clear();
  credentials_.is_nkey_proven = false;
  if (jwt_ != nullptr && info.jwt.empty()) info.jwt = jwt_->token();
  jwt_.reset();
  connect_ = std::move(info);
  return Judge();
}

ClientLogin::Answer ClientLogin::Judge() {
  if (is_lost_) return Answer::kMoved;
  ticket_ = nullptr;
  if (jwt_ == nullptr) ++check_;  // the answer to an earlier check does not count any more
  const auth::Directory& directory = client_.listener().directory;
  credentials_.certificate = client_.identity().certificate();
  auth::Verdict verdict = directory.Judge(credentials_, nonce_);
  if (client_.Logs(base::LogLevel::kDebug)) {
    for (const std::string& note : verdict.notes) client_.Log(base::LogLevel::kDebug, note);
  }
  if (verdict.by_certificate && connect_ && !credentials_.user.empty()) {
    client_.context().log.Write(base::LogLevel::kWarning,
                                "User " + base::GoQuote(credentials_.user) +
                                    " found in connect proto, but user required from cert");
  }
  refusal_ = ReasonOf(verdict.fault);
  // A reload has taken the key of its proxy away.
  if (!connect_ && verdict.proxy != proxy()) return Answer::kNo;
  credentials_.proven_proxy = std::move(verdict.proxy);
  if (verdict.user != nullptr && !nkey().empty() && verdict.user->options.nkey == nkey()) {
    credentials_.is_nkey_proven = true;
  }
  if (verdict.fault == auth::Verdict::Fault::kNone) {
    // A reload may have given the leaf port its own users, who then are the only ones.
    if (jwt_ != nullptr)
      return directory.takes_jwts() || directory.has_callout() ? jwt_->Recheck() : Answer::kMoved;
    if (directory.takes_jwts()) return JudgeJwt();
  }
  if (GoesToCallout(verdict)) return AskCallout(verdict);
  switch (verdict.kind) {
    case auth::Verdict::Kind::kRefused:
      timer_.Disarm();
      user_is_gone_ = user_ != nullptr && HasName(*user_) && !directory.Knows(*user_);
      if (connect_ && directory.has_callout() && verdict.fault != auth::Verdict::Fault::kNone)
        TellCalloutOfRefusal(client_, refusal_);
      return Answer::kNo;
    case auth::Verdict::Kind::kAccepted:
      // The certificate may name another user now, but as that one it has to connect.
      if (verdict.by_certificate && !connect_ && user_ != nullptr && !directory.Knows(*user_)) {
        return Answer::kMoved;
      }
      return Accept(std::move(verdict.user));
    case auth::Verdict::Kind::kHashed:
      break;
  }
  const bool same = user_ != nullptr && user_->options.name == verdict.user->options.name &&
                    user_->options.password == verdict.user->options.password;
  if (same) return Accept(std::move(verdict.user));  // a reload has changed nothing here
  candidate_ = std::move(verdict.user);
  AskForCheck(verdict.password);
  return Answer::kLater;
}

bool ClientLogin::GoesToCallout(const auth::Verdict& verdict) const {
  if (!client_.listener().directory.has_callout()) return false;
  const AuthCalloutOptions& callout = *client_.context().settings->options.access.auth_callout;
  if (!client_.is_leaf_link()) return auth::GoesToCallout(callout, verdict);
  // `allowed_accounts` exempts no link.
  return auth::GoesToCallout(callout, {.fault = verdict.fault, .named = verdict.named});
}

ClientLogin::Answer ClientLogin::JudgeJwt() {
  timer_.Disarm();
  if (!connect_) return Answer::kNo;
  jwt_ = std::make_unique<JwtLogin>(client_, *this);
  return jwt_->Begin();
}

ClientLogin::Answer ClientLogin::AskCallout(const auth::Verdict& verdict) {
  timer_.Disarm();
  candidate_ = nullptr;
  if (!connect_) return Answer::kMoved;  // the service decides only about a CONNECT
  Merge(credentials_.user, connect_->user);
  Merge(credentials_.password, connect_->pass);
  Merge(credentials_.token, connect_->auth_token);
  Merge(credentials_.nkey, connect_->nkey);
  Merge(credentials_.signature, connect_->sig);
  // The service is told the user of the certificate, or the one for clients without credentials.
  if (verdict.named != nullptr && verdict.by_certificate) {
    connect_->user = verdict.named->options.name;
  } else if (verdict.named != nullptr && verdict.user != nullptr && credentials_.none()) {
    connect_->user = verdict.user->options.name;
    connect_->pass = verdict.user->options.password;
    connect_->nkey = verdict.user->options.nkey;
  }
  jwt_ = std::make_unique<JwtLogin>(client_, *this);
  return jwt_->AskService();
}

std::string_view ClientLogin::AccountNameOf(const auth::User* user) const {
  if (client_.is_leaf_link() && !client_.listener().directory.required())
    return client_.context().settings->options.leafnodes.account;
  return user == nullptr ? std::string_view() : user->account.name;
}

ClientLogin::Answer ClientLogin::Accept(auth::UserPointer user) {
  timer_.Disarm();
  candidate_ = nullptr;
  Accounts& accounts = client_.context().accounts;
  const std::string_view name = AccountNameOf(user.get());
  const AccountId account = name.empty() ? subject::kGlobalAccount : accounts.NumberOf(name);
  if (!connect_ && !awaited_ && account != account_) return Answer::kMoved;
  if (!client_.is_leaf_link()) {  // a link takes its seat when its handshake is complete
    int64_t room = name.empty() ? -1 : user->account.max_connections;
    if (RemoteClients* remote = client_.context().remote_clients)
      room = remote->RoomIn(account, SeatKind::kClient, room);
    if (!seat_.Take(accounts[account], SeatKind::kClient, client_.id(), room,
                    client_.context().now_ns)) {
      ReportRefusal(client_.context(), base::Refusal::kAccountConnections, accounts[account].name);
      return Answer::kFull;
    }
  }
  if (!entry_.linked() || account != account_) {
    client_.context().account_clients.Join(account, client_.id(), entry_);
  }
  account_ = account;
  // After a reload or a push, a service may still answer the requests that it holds.
  const bool keeps_permits = user_ != nullptr && user != nullptr &&
                             user_->permissions.replies() == user->permissions.replies();
  user_ = std::move(user);
  if (!keeps_permits) replies_.reset();
  if (user_ == nullptr) return Answer::kYes;
  if (const auto& rules = user_->permissions.replies(); rules && !replies_)
    replies_.emplace(*rules);
  // The log and the monitor name the user that it has become.
  if (connect_ && !user_->options.name.empty()) connect_->user = user_->options.name;
  if (connect_ && !user_->options.nkey.empty()) connect_->nkey = user_->options.nkey;
  return Answer::kYes;
}

void ClientLogin::AskForCheck(std::string_view password) {
  ShardContext& context = client_.context();
  // The client has done its part, so the timer now only looks whether it is still there. One that
  // publishes behind its CONNECT and closes at once is heard, unless the queue is long.
  constexpr uint64_t kHeardAfterCloseMs = 2000;
  context.timers.Arm(timer_, kHeardAfterCloseMs);
  ticket_ = auth::PasswordQueue::NewTicket();
  // Checks take turns by origin, and a local user is one, however many processes it starts.
  const base::PeerProcess* const process = client_.identity().process();
  auto* question = new auth::PasswordQueue::Question{
      .password = std::string(password),
      .hash = candidate_->options.password,
      .alternate_hash = {},
      .address = process != nullptr ? "uid " + std::to_string(process->uid)
                                    : client_.identity().address().ip,
      .ticket = ticket_,
      .asker = {.client = client_.id(), .check = check_, .shard = context.shard}};
  context.outbox.SendPlain(context.outbox.interconnect().control(),
                           CheckPasswordRecord{RecordKind::kCheckPassword, question});
}

std::optional<ClientLogin::Answer> ClientLogin::OnPasswordChecked(
    const PasswordCheckedRecord& record) {
  if (candidate_ == nullptr || record.check != check_) return std::nullopt;
  using Outcome = auth::PasswordQueue::Outcome;
  ticket_ = nullptr;
  timer_.Disarm();
  if (record.outcome == Outcome::kRight) return Accept(std::move(candidate_));
  if (record.outcome == Outcome::kCrowdedOut) {
    // Client libraries dial again after this error, but may give up after a violation.
    client_.Log(base::LogLevel::kWarning,
                "Too many logins wait from an address that sends wrong passwords");
    client_.CloseForAuthenticationTimeout();
    return std::nullopt;
  }
  const auth::Verdict refusal = {.named = std::exchange(candidate_, nullptr)};
  return GoesToCallout(refusal) ? AskCallout(refusal) : Answer::kNo;
}

void ClientLogin::OnTimeout() {
  if (is_compared()) {
    if (client_.transport().HasPeerClosed()) return client_.Close(CloseReason::kClientClosed);
    return client_.context().timers.Arm(timer_, delivery::Transport::kPeerCheckMs);
  }
  // A reload may have let everybody in.
  if (awaited_ && !client_.is_leaf_link() && !client_.listener().directory.required()) return;
  client_.CloseForAuthenticationTimeout();
}

JwtFacts ClientLogin::jwt_facts() const { return jwt_ == nullptr ? JwtFacts() : jwt_->facts(); }

std::string_view ClientLogin::jwt_key() const {
  return jwt_ == nullptr ? std::string_view() : jwt_->key();
}

std::string_view ClientLogin::claimed_user() const {
  if (!jwt_key().empty()) return jwt_key();
  if (!nkey().empty()) return nkey();
  // A leaf node sends its token as a user name, too.
  return credentials_.user == credentials_.token ? std::string_view() : credentials_.user;
}

std::string ClientLogin::UserText() const {
  using base::GoQuote;
  if (!jwt_key().empty()) return "JWT User " + GoQuote(jwt_key());
  if (jwt_ != nullptr && user_ != nullptr && !user_->options.name.empty()) {
    return "User " + GoQuote(user_->options.name);
  }
  if (!credentials_.nkey.empty()) return "Nkey " + GoQuote(credentials_.nkey);
  if (!claimed_user().empty()) return "User " + GoQuote(credentials_.user);
  if (user_ != nullptr && credentials_.none()) return "User " + GoQuote(user_->options.name);
  return credentials_.token.empty() ? "" : "Token \"[REDACTED]\"";
}

}  // namespace martlet::session
