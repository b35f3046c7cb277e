// An accepted connection of a client or a leaf node.
#pragma once

#include <memory>
#include <utility>

#include "session/client/client_handover.h"
#include "session/client/client_session.h"
#include "shard/connection.h"

namespace martlet::shard {

/// Source: Connection.
class ClientConnection final : public Connection {
 public:
  ClientConnection(Shard& shard, base::UniqueFd fd, uint64_t client_id, session::Peer peer,
                   session::ListenerId listener);
  ~ClientConnection() override;

  /// It came through a Unix socket: learns which process that was. Before Start().
  void SetUnixPeer();
  /// Begins with the protocol and the layers of its listener.
  /// `over_limit`: there are too many connections, so the client is told that and disconnected.
  void Start(bool over_limit);

  bool is_undecided() const override;
  void Export(handover::Writer& out) override;
  /// Instead of Start().
  void Import(handover::Reader& in);

 private:
  class Opening;

  void BecomeLink(session::ListenerId listener);
  void BecomeMqtt(session::ListenerId listener);
  handover::Features session_needs() const override {
    return session::ClientHandover::Needs(session_);
  }
  bool comes_in_waves() const override { return true; }
  void LeaveBooks() override;
  void LogEnd(const transport::Layer::End& end) override;

  session::ClientSession session_;
  std::unique_ptr<Opening> opening_;  // null: neither TLS nor WebSocket
};

}  // namespace martlet::shard
