// Whether a client may come in, and whether it may stay.
#pragma once

#include <string_view>

#include "handover/fields.h"
#include "proto/close_reason.h"
#include "proto/connect_info.h"
#include "session/login/client_login.h"

namespace martlet::session {

class ClientSession;

/// Handles a client's CONNECT, and acts on each answer of its ClientLogin: admits the client, makes
/// it wait, or closes it.
///
/// Ownership:  a member of the session, which is passed to each call.
/// Thread:     its shard's.
/// Invariants: only this class sets and clears the session's Wait::kControl.
/// Source:     docs/internals/spec/client-protocol.md section 4; reference processConnect.
class ClientAdmission {
 public:
  /// `text` is the JSON of a CONNECT. A second one drops the client's subscriptions.
  void OnConnect(ClientSession& client, std::string_view text);
  /// The same for a CONNECT that has been read, of NATS or of MQTT.
  void OnConnect(ClientSession& client, proto::ConnectInfo info);
  /// Continues the CONNECT or reload that has waited for this record, if there still is one.
  void OnPasswordChecked(ClientSession& client, const PasswordCheckedRecord& record);
  /// Acts on an answer of the login: to a CONNECT, or after a change of the settings or the
  /// account.
  void OnLogin(ClientSession& client, ClientLogin::Answer answer);
  /// Judges the client again after a reload.
  void OnAccessChanged(ClientSession& client);

  /// For an upgrade: with the client's login, if it has one.
  void Export(const ClientSession& client, handover::Writer& out) const;
  /// Checks no signature and no hash, and closes nothing. REQUIRES: the client knows its listener,
  /// and the shard has its accounts.
  void Import(ClientSession& client, handover::Reader& in);
  /// Before the client's first input after an upgrade: asks again what the login was waiting for,
  /// and closes a client whose login is not valid any more or could not be restored.
  void OnTakenOver(ClientSession& client);

  /// Reports an authorization violation to the log, the client and the system account, and closes.
  [[gnu::cold]] static void CloseAsUnauthorized(
      ClientSession& client,
      proto::CloseReason reason = proto::CloseReason::kAuthenticationFailure);
  [[gnu::cold]] static void CloseForFullAccount(ClientSession& client);

  /// Whether a CONNECT has been accepted or refused.
  bool connected() const { return connected_; }

 private:
  void FinishConnect(ClientSession& client, const proto::ConnectInfo& info,
                     ClientLogin::Answer answer);
  static bool AcceptConnect(ClientSession& client, const proto::ConnectInfo& info,
                            ClientLogin::Answer answer);

  bool connected_ = false;
};

}  // namespace martlet::session
