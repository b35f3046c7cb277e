// The clients and links of one shard, taken together.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "leaf/events.h"
#include "session/account_lookup.h"
#include "session/login/auth_callouts.h"
#include "session/login/client_login.h"
#include "session/login/remote_clients.h"
#include "session/shard_context.h"
#include "shard/control_messages.h"

namespace martlet::shard {

/// Performs the control shard's requests for connected clients.
///
/// Thread: its shard's.
class Clients {
 public:
  explicit Clients(session::ShardContext& context);

  /// The shard serves clients, and has the first versions of the accounts.
  void Open() { remote_.Open(); }
  /// Apart from the links that CloseAll() leaves.
  bool none() const;
  /// The settings have changed from `before` to those of the context.
  void OnSettings(const session::ServerSettings& before, bool tell_clients);
  void OnPasswordChecked(const session::PasswordCheckedRecord& record);
  /// The context has a new version of the account. `before` is null for a new one.
  void OnAccountChanged(subject::AccountId account, const accounts::Version* before);
  void OnAccountLookedUp(const session::AccountLookup& lookup);
  void CloseLink(const leaf::CloseLink& request);
  void SendLameDuckInfo();
  /// If the piece is a command for one client.
  void Perform(monitor::Piece& piece);
  /// Any one, while the server empties itself slowly.
  void CloseOne();
  /// Closes the connections that exceed a new limit.
  void CloseSurplus(int64_t count);
  /// For the end of the server. Links of the system account stay, to carry its last event.
  /// With MQTT all links stay, because they carry wills and session records.
  void CloseAll();
  void CloseLastLinks();

  session::RemoteClients& remote() { return remote_; }

 private:
  bool ClosesLast(delivery::Recipient& client) const;
  void CloseUnpinned(const Options& before);
  void CloseCalloutClients();

  session::ShardContext& context_;
  session::AuthCallouts callouts_{context_};
  session::RemoteClients remote_{context_};
};

}  // namespace martlet::shard
