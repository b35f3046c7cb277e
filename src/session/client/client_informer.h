// The INFO lines that a client gets.
#pragma once

#include <string_view>

#include "proto/server_info.h"

namespace martlet::session {

class ClientSession;

/// Decides which INFO a client gets and when, and sends it.
///
/// Ownership: a member of the session, which is passed to each call.
/// Thread:    its shard's.
/// Source:    docs/internals/spec/client-protocol.md section 3.
class ClientInformer {
 public:
  /// Whether an INFO names the client's address.
  void set_shows_address(bool shows) { shows_address_ = shows; }

  /// Sends the first INFO.
  void Greet(ClientSession& client) const;
  /// A PONG has been sent after the CONNECT. With the first one, a client of protocol 1 learns its
  /// account and begins to take updates.
  void OnPongSent(ClientSession& client);
  /// Sends the present list of servers, if the client takes updates.
  void SendUpdate(ClientSession& client) const;
  /// Announces lame duck mode, if the client takes updates. Returns whether it does.
  [[gnu::cold]] bool SendLameDuck(ClientSession& client) const;

 private:
  friend class ClientHandover;

  bool TakesUpdates(const ClientSession& client) const;
  void SendConnectInfo(ClientSession& client) const;
  void Send(ClientSession& client, const proto::InfoTemplate& info,
            std::string_view nonce = {}) const;

  bool shows_address_ = true;
  bool first_pong_sent_ = false;
};

}  // namespace martlet::session
