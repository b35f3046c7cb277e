// The records between the control shard and the data shards.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "accounts/version.h"
#include "base/net_address.h"
#include "cluster/events.h"
#include "delivery/shard_messages.h"
#include "monitor/snapshot.h"
#include "session/server_settings.h"
#include "transport/layer.h"

namespace martlet::shard {

/// An accepted socket for the shard that will serve it. The receiver owns the descriptor.
struct AdoptRecord {
  delivery::RecordKind kind = delivery::RecordKind::kAdopt;
  bool over_limit = false;
  session::ListenerId listener = session::ListenerId::kClients;
  int fd = -1;
  uint64_t client_id = 0;
};

/// Begin to accept on this socket, which stays the control shard's.
struct ListenRecord {
  delivery::RecordKind kind = delivery::RecordKind::kListen;
  int fd = -1;
  session::ListenerId listener = session::ListenerId::kClients;
};

/// New settings, for sessions that are there and those that come. They live until every shard has
/// answered with kSettingsTaken that it holds the old ones no more.
struct SettingsRecord {
  delivery::RecordKind kind = delivery::RecordKind::kSettings;
  const session::ServerSettings* settings = nullptr;
  /// Clients that can take it get an INFO of the new ones.
  bool tell_clients = false;
};

/// New versions of some accounts. The receiver owns the pointer, and answers with kAccountsTaken.
struct AccountsRecord {
  delivery::RecordKind kind = delivery::RecordKind::kAccounts;
  std::shared_ptr<const accounts::Changes>* changes = nullptr;
};

/// Closes `count` connections, because max_connections was lowered.
struct CloseSurplusRecord {
  delivery::RecordKind kind = delivery::RecordKind::kCloseSurplus;
  int64_t count = 0;
};

/// A request or an answer that says all with its kind: kStopListening, kLameDuck, kCloseOne, kStop,
/// kStopRoutes from control; kListenerClosed, kClientsGone, kStopped, kSettingsTaken from a shard;
/// kPulse and its answer, which tells that the shard still turns.
struct NoticeRecord {
  delivery::RecordKind kind = delivery::RecordKind::kStop;
  uint32_t shard = 0;  // of the sender, in answers
};

/// A socket to another server, for the shard that will serve it. The receiver owns the descriptor
/// and the name. For a stream shard it is no route, and has no link: see RaftPeers.
struct AdoptRouteRecord {
  delivery::RecordKind kind = delivery::RecordKind::kAdoptRoute;
  int fd = -1;
  cluster::LinkId link = 0;
  std::string* dialed_host = nullptr;  // null: the other server has connected
};

/// An action of the control shard for a route. The receiver owns the action.
struct RouteActionRecord {
  delivery::RecordKind kind = delivery::RecordKind::kRouteAction;
  cluster::LinkId link = 0;
  cluster::Action* action = nullptr;
};

/// Carries a layer's task to the control shard, and back after another thread has run it.
struct LayerTaskRecord {
  delivery::RecordKind kind = delivery::RecordKind::kLayerTask;
  uint32_t shard = 0;
  uint64_t number = 0;  // by which the shard finds the connection
  std::shared_ptr<transport::Layer::Task>* task = nullptr;  // the receiver owns the pointer
};

/// An event of a route. The receiver, the control shard, owns the event.
struct RouteEventRecord {
  delivery::RecordKind kind = delivery::RecordKind::kRouteEvent;
  cluster::Event* event = nullptr;
};

/// The monitor asks, and the shard answers with the same record. The monitor owns the piece and
/// lends it to the shard, which has exclusive access until it answers.
struct SnapshotRecord {
  delivery::RecordKind kind = delivery::RecordKind::kSnapshot;
  monitor::Piece* piece = nullptr;
};

}  // namespace martlet::shard
