// Where a message comes from, and what follows from that.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::delivery {

class Recipient;

/// The way by which a message has come in, and its kind. One byte, in every record between shards.
class Origin {
 public:
  enum class Way : uint8_t {
    kClient,
    kServer,  // or its JetStream
    kRoute,
    kDownlink,  // from a leaf node
    kUplink,    // from a hub
    kGateway,
  };
  /// Bits. A message without any is an ordinary publish.
  enum Kind : uint8_t {
    kIsResponse = 1U << 3U,        // it follows no import of a service
    kIsForClientsOnly = 1U << 4U,  // of JetStream: no stream may store it
    kStaysHere = 1U << 5U,         // it reaches only the clients of this server, and links
    kIsOfFollower = 1U << 6U,      // of a mirror or a source, to another JetStream
    kHasReturned = 1U << 7U,       // a response from another cluster, to be published anew
  };
  static constexpr size_t kValues = 256;

  constexpr Origin() = default;
  constexpr explicit Origin(Way way, unsigned kinds = 0)
      : bits_(static_cast<uint8_t>(static_cast<unsigned>(way) | kinds)) {}
  static constexpr Origin FromIndex(size_t index) {
    return Origin(Way::kClient, static_cast<unsigned>(index));
  }

  constexpr Way way() const { return static_cast<Way>(bits_ & kWayBits); }
  constexpr bool Is(Kind kind) const { return (bits_ & kind) != 0; }
  constexpr Origin With(Kind kind) const { return FromIndex(bits_ | kind); }
  constexpr size_t index() const { return bits_; }
  friend constexpr bool operator==(Origin, Origin) = default;

  // The usual combinations.
  static const Origin kClient, kServer, kRoute, kDownlink, kUplink, kGateway;
  static const Origin kResponse, kImportedResponse, kStreamRequest, kStreamResponse,
      kStreamDelivery;

 private:
  static constexpr unsigned kWayBits = 7;

  uint8_t bits_ = 0;
};
inline constexpr Origin Origin::kClient{Way::kClient};
inline constexpr Origin Origin::kServer{Way::kServer};
inline constexpr Origin Origin::kRoute{Way::kRoute};
inline constexpr Origin Origin::kDownlink{Way::kDownlink};
inline constexpr Origin Origin::kUplink{Way::kUplink};
inline constexpr Origin Origin::kGateway{Way::kGateway};
inline constexpr Origin Origin::kResponse{Way::kServer, kIsResponse | kStaysHere};
inline constexpr Origin Origin::kImportedResponse{Way::kServer, kIsResponse};
inline constexpr Origin Origin::kStreamRequest{Way::kServer, kIsOfFollower};
inline constexpr Origin Origin::kStreamResponse{Way::kServer, kIsResponse | kIsForClientsOnly};
inline constexpr Origin Origin::kStreamDelivery{Way::kServer, kIsForClientsOnly};

constexpr bool IsForClientsOnly(Origin origin) { return origin.Is(Origin::kIsForClientsOnly); }
constexpr bool IsRouted(Origin origin) { return origin.way() == Origin::Way::kRoute; }
constexpr bool IsFromGateway(Origin origin) { return origin.way() == Origin::Way::kGateway; }
/// Whether it has come by a connection that is no client session.
constexpr bool IsFromPeer(Origin origin) { return IsRouted(origin) || IsFromGateway(origin); }
constexpr bool IsFromLeaf(Origin origin) {
  return origin.way() == Origin::Way::kDownlink || origin.way() == Origin::Way::kUplink;
}

/// Between Martlets such a message has this in front of its queue groups. No list names a group
/// twice, so no client can imitate it, and a release that does not know it finds no such group.
inline constexpr std::string_view kForClientsOnly = "! !";
/// The same for Message::is_private, in front of that.
inline constexpr std::string_view kPrivateMark = "? ?";
/// The same for Message::is_in_transfer. It comes last.
inline constexpr std::string_view kTransferMark = "^ ^";

/// In front of its group, a message that a server has passed on has this, the receiver's rank, a
/// colon and the number of links that it has crossed since, all twice.
inline constexpr char kPassedOnMark = '~';
/// Below the rank of every server.
inline constexpr uint32_t kLowestRank = 1;
/// Ends the search for a member among clusters that each expect one in the other.
inline constexpr uint8_t kPassedLinksMax = 8;

/// Removes the mark from the front of a list of queue groups, if it is there.
constexpr bool TakeMark(std::string_view mark, std::string_view& queues) {
  if (!queues.starts_with(mark) || (queues.size() > mark.size() && queues[mark.size()] != ' '))
    return false;
  queues.remove_prefix(std::min(queues.size(), mark.size() + 1));
  return true;
}

/// The same at the end of the list.
constexpr bool TakeLastMark(std::string_view mark, std::string_view& queues) {
  if (!queues.ends_with(mark)) return false;
  const size_t before = queues.size() - mark.size();
  if (before > 0 && queues[before - 1] != ' ') return false;
  queues = queues.substr(0, before - std::min<size_t>(before, 1));
  return true;
}

/// Clients receive messages of every origin. The rest depends on it.
struct alignas(8) OriginRules {
  bool reaches_routes;  // members of queue groups on other servers take part in the draw
  bool reaches_gateways;
  bool can_be_held;  // its publisher waits while a route or a stream has no room
  bool reaches_services;
  bool follows_imports;  // of services; the first server has followed them for the others
};

/// Source: docs/internals/spec/route-protocol.md section 5.3, docs/internals/spec/leafnodes.md
/// section 2.3.
constexpr OriginRules RulesOf(Origin origin) {
  const bool travels = !origin.Is(Origin::kStaysHere);
  // Each member of a cluster has its own uplink, and gets its own copy.
  const bool is_of_cluster = IsRouted(origin) || origin.way() == Origin::Way::kUplink;
  return {.reaches_routes = travels && !is_of_cluster,
          .reaches_gateways = travels && (!IsFromPeer(origin) || origin.Is(Origin::kHasReturned)),
          .can_be_held = !IsRouted(origin) && origin.way() != Origin::Way::kServer,
          .reaches_services = travels,
          .follows_imports = !IsFromPeer(origin) && !origin.Is(Origin::kIsResponse)};
}

inline constexpr auto kOriginRules = [] {
  std::array<OriginRules, Origin::kValues> all = {};
  for (size_t i = 0; i < all.size(); ++i) all[i] = RulesOf(Origin::FromIndex(i));
  return all;
}();

/// The publisher of the message that is being delivered.
struct Source {
  Recipient* client;  // null: no client, on another shard, or gone
  uint64_t id;        // of its connection; 0: the server
  unsigned shard;
  /// The message goes only to filters that the match on the publisher's shard is sure to have seen.
  uint64_t as_of = UINT64_MAX;
  Origin origin = Origin::kClient;
  // Of a message that a peer has passed on; see PeerFanout::PassOn().
  uint8_t passed_links = 0;
  uint32_t passed_rank = 0;

  const OriginRules& rules() const { return kOriginRules[origin.index()]; }
};

}  // namespace martlet::delivery
