// The data that all parts of Gateways share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/log_line.h"
#include "cluster/alarms.h"
#include "gateway/actions.h"
#include "gateway/link.h"
#include "gateway/remote.h"

namespace martlet::gateway {

/// Of the name of a cluster or a server, and of a server's id.
inline constexpr size_t kNameBytesMax = 512;
/// Gossip and inbound links add no more.
inline constexpr size_t kRemotesMax = 1024;

/// A peer's text for the log: quoted, and not too long.
std::string Quoted(std::string_view text);
/// The same without the quotes, and with those in it as they are.
std::string Printable(std::string_view text);

/// It makes no decisions; the parts do.
///
/// Invariants: a link that is up has its remote, which refers to it. No removed cluster is a
/// remote.
struct Core {
  explicit Core(Settings first) : settings(std::move(first)) {}

  Settings settings;
  cluster::Neighbourhood neighbours;
  /// By name, until they return without one. While they are away, their streams must not be sought
  /// in other clusters. An empty name stands for unknown ones, and stays.
  std::set<std::string> members_with_stores;
  bool members_share_streams = false;  // the last ones of those that were there
  std::map<LinkId, Link> links;
  std::map<std::string, Remote> remotes;
  std::set<std::string> removed;      // by a reload
  std::set<LinkId> strangers;         // inbound links that are not registered yet
  cluster::Alarms<LinkId> deadlines;  // of handshakes; then until an outbound link has lasted
  bool streams_changed = false;       // something that StreamSharing looks at
  uint64_t now_ms = 0;
  Actions* out = nullptr;

  const GatewayOptions& options() const { return settings.options; }
  /// Whether this cluster has Martlet's JetStream.
  bool has_streams() const;
  /// Whether that has the scope `supercluster`.
  bool shares_streams() const {
    return has_streams() && (settings.has_store ? settings.shares_streams : members_share_streams);
  }
  /// Null if there is none, or if it is closing.
  Link* FindOpen(LinkId id);
  Remote* FindRemote(const std::string& name);
  /// Whether `reject_unknown_cluster` lets it in.
  bool IsKnown(const std::string& name) const;

  void Do(Action action) { out->push_back(std::move(action)); }
  void Tell(const Link& link, LinkAction action) { Do(ToLink{link.id, std::move(action)}); }
  void Send(const Link& link, std::string bytes);
  void SendError(const Link& link, std::string_view text);
  void Say(base::LogLevel level, LinkId link, std::string text);

  /// Takes the link out of all tables but `links` and Remote::outbound.
  void Detach(Link& link);
  void Close(Link& link, proto::CloseReason reason);
  /// Logs `why`, sends `answer` as an error unless it is empty, and closes.
  void Refuse(Link& link, std::string why, std::string_view answer, proto::CloseReason reason);
};

}  // namespace martlet::gateway
