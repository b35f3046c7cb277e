// What the control shard and the shard of a link tell each other. Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <martlet/options.h>

#include "base/url.h"
#include "proto/close_reason.h"

namespace martlet::leaf {

/// The id of the connection, as for clients.
using LinkId = uint64_t;
/// A remote, for as long as it is configured. 0: none, the peer has connected.
using RemoteId = uint64_t;
/// Of the remote at this place in the settings with which the binary has begun.
constexpr RemoteId FirstRemoteId(size_t index) { return index + 1; }

/// Comes with a socket that was connected for a remote: to its proxy, if it has one.
struct Solicitation {
  RemoteId remote = 0;
  std::shared_ptr<const LeafRemoteOptions> options;
  size_t index = 0;  // in `leafnodes.remotes` of the settings that the shard has on arrival
  base::Url url;     // with the credentials that are to be used, and always with a port
  /// The names of which the peer's certificate must have one.
  std::vector<std::string> tls_hosts;
  /// From the credentials file, which is read for each attempt, or from `nkey`.
  std::string jwt;
  std::string seed;
};

/// The handshake is complete.
struct LinkUp {
  LinkId link = 0;
  RemoteId remote = 0;
  std::string account;
  std::string peer_name;
  std::string peer_cluster;
  std::string peer_account;
  bool is_spoke = false;  // the peer is the hub
};

/// An INFO of a hub has listed its addresses.
struct UrlsCame {
  RemoteId remote = 0;
  std::vector<std::string> urls;
  std::vector<std::string> websocket_urls;
};

/// Why the next attempt has to wait longer than usual.
enum class Refusal : uint8_t { kNone, kLoop, kSameCluster, kVersion, kPermissions };

/// For every link of a remote, and for accepted ones that were up.
struct LinkClosed {
  LinkId link = 0;
  RemoteId remote = 0;
  Refusal refusal = Refusal::kNone;
  std::string error = {};  // why it has ended, for monitoring; empty: unknown
};

using Event = std::variant<LinkUp, UrlsCame, LinkClosed>;

/// The control shard ends a link.
struct CloseLink {
  enum class Why : uint8_t { kDuplicate, kLoop, kRemoved };
  LinkId link = 0;
  Why why = Why::kRemoved;
};

}  // namespace martlet::leaf
