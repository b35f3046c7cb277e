// Authenticates a client, from its first byte until its user is known.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/directory.h"
#include "auth/password_queue.h"
#include "base/timer_wheel.h"
#include "delivery/accounts.h"
#include "delivery/recipient.h"
#include "delivery/shard_messages.h"
#include "handover/fields.h"
#include "proto/close_reason.h"
#include "proto/connect_info.h"
#include "session/account_clients.h"
#include "session/login/client_seat.h"
#include "session/vocabulary.h"

namespace martlet::session {

class ClientSession;
class JwtLogin;

/// A password that must be compared with a hash, which takes too long for a shard. The receiver,
/// the control shard, owns the question.
struct CheckPasswordRecord {
  RecordKind kind = RecordKind::kCheckPassword;
  auth::PasswordQueue::Question* question = nullptr;
};
/// The answer.
struct PasswordCheckedRecord {
  RecordKind kind = RecordKind::kPasswordChecked;
  auth::PasswordQueue::Outcome outcome = auth::PasswordQueue::Outcome::kWrong;
  uint64_t client = 0;
  uint64_t check = 0;
};

/// What events and the monitor show of a user with a JWT, its own or that from an auth callout.
struct JwtFacts {
  std::string jwt;         // empty after a callout, and for a bearer token, which is a secret
  std::string issuer_key;  // the signing key, or else the account
  std::string name;
  std::vector<std::string> tags;
  int64_t expires = 0;  // when the connection ends, in Unix seconds; 0: never
};

/// The authentication of one client, and what its user may do.
///
/// Only clients that must authenticate have one, and those that have sent credentials all the same:
/// a reload may ask for these later.
///
/// Ownership: owned by the session, which it closes if its time is over or its peer has left.
/// Thread:    its shard's.
/// Source:    docs/internals/spec/client-protocol.md sections 8 and 9; reference processConnect.
class ClientLogin : public delivery::Access {
 public:
  enum class Answer : uint8_t {
    kNo,
    kYes,
    kLater,  // OnPasswordChecked() or its JwtLogin brings the answer
    kFull,   // the account has reached its client limit
    kMoved,  // after a reload: it is another user, or belongs to another account
  };

  /// `awaited`: the client is new. If it has to authenticate, it may do nothing before its CONNECT.
  ClientLogin(ClientSession& client, bool awaited);
  /// For a link. One that was accepted always has to send a CONNECT, and always gets a nonce.
  enum class Link : uint8_t { kAccepted, kDialled };
  ClientLogin(ClientSession& client, Link link);
  ~ClientLogin() override;
  ClientLogin(const ClientLogin&) = delete;
  ClientLogin& operator=(const ClientLogin&) = delete;

  /// From here on the CONNECT must come in time.
  void StartClock();
  bool awaited() const { return awaited_; }
  /// The challenge for the first INFO. Empty if nobody signs one.
  const std::string& nonce() const { return nonce_; }

  /// Checks the first byte of a client whose CONNECT is awaited. Returns false if the client starts
  /// with another operation and is not allowed to.
  bool MayBeginWith(char first);
  /// A CONNECT, which is kept until TakeConnect().
  Answer OnConnect(proto::ConnectInfo info);
  std::optional<proto::ConnectInfo> TakeConnect() { return std::exchange(connect_, std::nullopt); }
  /// Puts a dialled link into its account. Empty: the global one.
  void Bind(std::string_view account);
  /// Asks again, after a reload of the configuration.
  Answer Judge();
  /// Returns nothing if the answer is of no interest any more.
  std::optional<Answer> OnPasswordChecked(const PasswordCheckedRecord& record);
  /// Whether its password waits for the comparison with a hash.
  bool is_compared() const { return ticket_ != nullptr; }
  /// After the answer kNo: whether the user has been deleted by a reload.
  bool user_is_gone() const { return user_is_gone_; }
  /// After the answer kNo: the reason.
  proto::CloseReason refusal() const { return refusal_; }
  /// The key of the client's trusted proxy. Empty: there is none.
  const std::string& proxy() const { return credentials_.proven_proxy; }

  /// Null: neither a JWT nor a callout decides about it.
  JwtLogin* jwt() const { return jwt_.get(); }
  JwtFacts jwt_facts() const;
  /// The public key in its own JWT. Empty: there is none.
  std::string_view jwt_key() const;
  /// For a client that is closing: it counts against the account's limit no longer.
  void LeaveSeat() { seat_.Leave(); }

  AccountId account() const { return account_; }
  [[gnu::noinline]] bool MayPublish(std::string_view subject);

  /// For log lines: `User "alice"`. Empty if the client has not named one.
  std::string UserText() const;
  /// The public key that the client has sent; empty: none.
  const std::string& nkey() const { return credentials_.nkey; }
  /// The key of its JWT, that key, or else the name that it has sent. Never a token.
  std::string_view claimed_user() const;

  void Export(handover::Writer& out) const;
  /// REQUIRES: it is new. If it is not settled afterwards, the client has to wait for Judge().
  void Import(handover::Reader& in);
  /// It cannot be restored after an upgrade: the client may do nothing, and has to be closed.
  void MarkLost();
  bool is_lost() const { return is_lost_; }
  /// Whether it waits for no comparison, look-up or callout.
  bool is_settled() const { return !connect_ && candidate_ == nullptr && !is_lost_; }

 private:
  friend class JwtLogin;

  bool FindListedUser(std::string_view name, std::string_view password);
  /// Empty: the global account.
  std::string_view AccountNameOf(const auth::User* user) const;
  bool GoesToCallout(const auth::Verdict& verdict) const;
  Answer JudgeJwt();
  Answer AskCallout(const auth::Verdict& verdict);
  Answer Accept(auth::UserPointer user);
  void AskForCheck(std::string_view password);
  void OnTimeout();

  ClientSession& client_;
  bool awaited_;
  bool begun_ = false;
  bool user_is_gone_ = false;
  bool is_lost_ = false;
  proto::CloseReason refusal_ = proto::CloseReason::kAuthenticationFailure;
  std::string nonce_;
  auth::Credentials credentials_;
  std::optional<proto::ConnectInfo> connect_;
  AccountId account_ = subject::kGlobalAccount;
  ClientSeat seat_;
  AccountClients::Entry entry_;
  std::unique_ptr<JwtLogin> jwt_;
  auth::UserPointer candidate_;         // whose password is being checked
  auth::PasswordQueue::Ticket ticket_;  // for that check
  uint64_t check_ = 0;                  // the number of the last check or look-up
  base::Timer timer_ = base::Timer::Bind<&ClientLogin::OnTimeout>(this);
};

}  // namespace martlet::session
