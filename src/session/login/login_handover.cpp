// The members of ClientAdmission, ClientLogin and JwtLogin that carry a login across an upgrade.
#include <algorithm>
#include <memory>
#include <utility>

#include "auth/user_fields.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/login/jwt_login.h"

namespace martlet::session {
namespace {

enum class UserForm : uint8_t {
  kNone,    // it needs none, or waits for one
  kListed,  // the directory has it, and all its clients share it
  kOwn,     // its fields follow
};

template <class Info, class Text, class Flag>
void VisitConnect(Info& info, const Text& text, const Flag& flag) {
  for (auto* one :
       {&info.lang, &info.version, &info.name, &info.user, &info.pass, &info.auth_token, &info.nkey,
        &info.sig, &info.jwt, &info.proxy_sig, &info.account, &info.cluster}) {
    text(*one);
  }
  for (auto* one : {&info.verbose, &info.pedantic, &info.echo, &info.headers, &info.no_responders,
                    &info.tls_required, &info.new_account}) {
    flag(*one);
  }
}

void ExportConnect(const std::optional<proto::ConnectInfo>& info, handover::Writer& out) {
  const handover::Writer::Group group(out);
  if (!info) return;
  out.Signed(info->protocol);
  VisitConnect(
      *info, [&](const std::string& text) { out.Text(text); }, [&](bool flag) { out.Flag(flag); });
}

void ImportConnect(handover::Reader& in, std::optional<proto::ConnectInfo>& info) {
  handover::Reader fields = in.Group();
  if (!fields.more()) return;
  info.emplace().protocol = fields.Signed();
  VisitConnect(
      *info, [&](std::string& text) { text = fields.Text(); },
      [&](bool& flag) { flag = fields.Flag(); });
}

// The end of the account's JWT, which is part of its signature. Empty: it has none.
std::string_view EditionOf(const accounts::Version* account) {
  constexpr size_t kEditionBytes = 16;
  if (account == nullptr || account->claims() == nullptr) return {};
  const std::string_view jwt = account->claims()->jwt;
  return jwt.substr(jwt.size() - std::min(jwt.size(), kEditionBytes));
}

auth::UserPointer UserWithoutRights() {
  UserOptions nobody;
  nobody.permissions.publish.deny = {">"};
  nobody.permissions.subscribe.deny = {">"};
  return std::make_shared<const auth::User>(std::move(nobody), auth::Membership());
}

}  // namespace

void ClientAdmission::Export(const ClientSession& client, handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(connected_);
  out.Flag(client.login() != nullptr);
  if (client.login() != nullptr) client.login()->Export(out);
}

void ClientAdmission::Import(ClientSession& client, handover::Reader& in) {
  handover::Reader fields = in.Group();
  connected_ = fields.Flag();
  const bool has_login = fields.Flag();
  if (!client.is_leaf_link()) {  // which always has a login
    if (!has_login && !client.listener().directory.required()) return;
    client.AddLogin();
  }
  if (has_login) {
    client.login()->Import(fields);
  } else {
    client.login()->MarkLost();
  }
  if (!client.login()->is_settled()) client.Pause(Wait::kControl);
}

void ClientAdmission::OnTakenOver(ClientSession& client) {
  ClientLogin* const login = client.login();
  if (client.closing() || login == nullptr) return;
  if (login->is_lost()) {
    // Without an error, so that the client connects again and is judged as a new one.
    client.Log(base::LogLevel::kWarning, "The login could not be restored after the upgrade");
    client.Close(CloseReason::kClientClosed);
  } else if (!login->is_settled()) {
    OnLogin(client, login->Judge());
  } else if (login->jwt() != nullptr) {
    login->jwt()->OnTakenOver();
  }
  if (client.is_leaf_link()) client.leaf()->OnAccountChanged();  // it may have expired
  if (client.closing()) login->LeaveSeat();
}

void ClientLogin::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(awaited_);
  out.Flag(begun_);
  out.Number(awaited_ ? client_.context().timers.Left(timer_) : 0);
  out.Text(nonce_);
  auth::Export(credentials_, out);
  ExportConnect(connect_, out);
  out.Number(account_);
  out.Number(seat_.ticket());
  out.Flag(entry_.linked());
  // While a reload has its password compared again, it is a user of the configuration before.
  const bool is_own = jwt_ != nullptr || candidate_ != nullptr;
  const UserForm form = user_ == nullptr ? UserForm::kNone
                        : is_own         ? UserForm::kOwn
                                         : UserForm::kListed;
  out.Enum(form);
  {
    const handover::Writer::Group user(out);
    if (form == UserForm::kOwn) auth::Export(*user_, out);
    if (form == UserForm::kListed) {
      out.Text(user_->options.name);
      out.Text(user_->options.password);
    }
  }
  out.Flag(candidate_ != nullptr);
  {
    // A CONNECT that waits is judged from the beginning.
    const handover::Writer::Group jwt(out);
    if (jwt_ != nullptr && !connect_) jwt_->Export(out);
  }
  const handover::Writer::Group replies(out);
  if (replies_) replies_->Export(out);
}

void ClientLogin::Import(handover::Reader& in) {
  ShardContext& context = client_.context();
  handover::Reader fields = in.Group();
  awaited_ = fields.Flag();
  begun_ = fields.Flag();
  const uint64_t left_ms = fields.Number(INT64_MAX / 1'000'000);  // it was set in nanoseconds
  nonce_ = fields.Text();
  credentials_ = auth::ImportCredentials(fields);
  credentials_.certificate = client_.identity().certificate();
  ImportConnect(fields, connect_);
  account_ = context.accounts.Read(fields);
  const uint64_t ticket = fields.Number(INT64_MAX);
  const bool is_member = fields.Flag();
  const UserForm form = fields.Enum(UserForm::kOwn);
  handover::Reader user = fields.Group();
  const bool is_compared = fields.Flag();
  handover::Reader jwt = fields.Group();
  handover::Reader replies = fields.Group();

  if (left_ms != 0) context.timers.Arm(timer_, left_ms);
  if (ticket != 0)
    seat_.Restore(context.accounts[account_], SeatKind::kClient, client_.id(), ticket);
  if (is_member) context.account_clients.Join(account_, client_.id(), entry_);
  bool is_restored = false;
  if (form == UserForm::kOwn) user_ = auth::ImportUser(user);
  if (awaited_ || connect_) {
    // It can do nothing until it has been judged. A link is past that.
    is_restored = form == UserForm::kNone && !jwt.more() && !(awaited_ && connect_) &&
                  !client_.is_leaf_link();
  } else if (client_.is_leaf_link() && client_.leaf()->solicitation() != nullptr) {
    is_restored = form == UserForm::kNone;  // this side has chosen the account
  } else if (jwt.more()) {
    jwt_ = std::make_unique<JwtLogin>(client_, *this);
    is_restored = jwt_->Import(jwt) && user_ != nullptr && is_member;
  } else if (is_compared) {
    candidate_ = UserWithoutRights();  // until Judge() names the right one
    is_restored = form != UserForm::kListed;
  } else if (form != UserForm::kOwn) {
    const std::string_view name = user.Text();
    is_restored =
        FindListedUser(name, user.Text()) && (user_ == nullptr) == (form == UserForm::kNone);
  }
  if (!is_restored || !fields.ok()) return MarkLost();
  if (user_ == nullptr || !user_->permissions.replies()) return;
  replies_.emplace(*user_->permissions.replies());
  if (replies.more()) replies_->Import(replies);
}

// The directory is that of the recorded configuration, so it has to give the same answer again.
bool ClientLogin::FindListedUser(std::string_view name, std::string_view password) {
  auth::Verdict verdict = client_.listener().directory.Judge(credentials_, nonce_);
  if (verdict.kind == auth::Verdict::Kind::kRefused || GoesToCallout(verdict)) return false;
  user_ = std::move(verdict.user);
  // An equal hash needs no second comparison.
  if (user_ != nullptr && (user_->options.name != name || user_->options.password != password))
    return false;
  const std::string_view account = AccountNameOf(user_.get());
  return account.empty() ? account_ == subject::kGlobalAccount
                         : account == client_.context().accounts[account_].name;
}

void ClientLogin::MarkLost() {
  is_lost_ = true;
  awaited_ = false;
  timer_.Disarm();
  connect_.reset();
  jwt_.reset();
  candidate_ = nullptr;
  user_ = UserWithoutRights();
}

void JwtLogin::Export(handover::Writer& out) const {
  out.Flag(stage_ == Stage::kAdmitted);
  out.Flag(is_from_callout_);
  out.Flag(is_bearer_);
  out.Number(first_account_.value_or(subject::kGlobalAccount));
  out.Text(token_);
  auth::Export(user_, out);
  out.Text(asked_key_);
  out.Number(static_cast<uint64_t>(ends_));
  out.Text(EditionOf(client_.context().versions.Find(login_.account())));
}

bool JwtLogin::Import(handover::Reader& in) {
  if (!in.Flag()) return false;
  stage_ = Stage::kAdmitted;
  is_from_callout_ = in.Flag();
  is_bearer_ = in.Flag();
  first_account_ = client_.context().accounts.Read(in);
  token_ = in.Text();
  user_ = auth::ImportUserClaims(in);
  asked_key_ = in.Text();
  ends_ = static_cast<int64_t>(in.Number(INT64_MAX));
  const accounts::Version* const account = client_.context().versions.Find(login_.account());
  has_missed_change_ = in.Text() != EditionOf(account);
  if (ends_ != 0) ArmForExpiry();
  return true;
}

// The account may have expired during the upgrade, or have changed after its shard had stopped.
void JwtLogin::OnTakenOver() {
  const accounts::Version* const account = client_.context().versions.Find(login_.account());
  if (account == nullptr) return client_.Close(CloseReason::kClientClosed);
  if (account->claims() == nullptr || !KeepsStanding(*account->claims(), account)) return;
  if (std::exchange(has_missed_change_, false)) Regrant(*account);
}

}  // namespace martlet::session
