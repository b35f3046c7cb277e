// Where a message comes from, and what follows from that.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::delivery {

class Recipient;

/// The last three are kServer and kRoute for the messages of JetStream that no stream may store.
enum class Origin : uint8_t {
  kClient,
  kRoute,
  kServer,
  kResponse,
  kStreamRequest,     // of a mirror or a source, to the JetStream of another account
  kImportedResponse,  // from the service of another account
  kDownlink,          // from a leaf node
  kUplink,            // from a hub
  kStreamResponse,
  kStreamDelivery,
  kRoutedResponse
};

constexpr bool IsForClientsOnly(Origin origin) { return origin >= Origin::kStreamResponse; }
constexpr bool IsRouted(Origin origin) {
  return origin == Origin::kRoute || origin == Origin::kRoutedResponse;
}

constexpr bool IsFromLeaf(Origin origin) {
  return origin == Origin::kDownlink || origin == Origin::kUplink;
}

/// Between Martlets such a message has this in front of its queue groups. No list names a group
/// twice, so no client can imitate it, and a release that does not know it finds no such group.
inline constexpr std::string_view kForClientsOnly = "! !";
/// The same for Message::is_private, in front of that.
inline constexpr std::string_view kPrivateMark = "? ?";
/// The same for Message::is_in_transfer. It comes last, because 0.1.0 looks for the others in
/// front.
inline constexpr std::string_view kTransferMark = "^ ^";

/// In front of its group, a message that a server has passed on has this and the receiver's rank,
/// twice.
inline constexpr char kPassedOnMark = '~';
/// Below the rank of every server.
inline constexpr uint32_t kLowestRank = 1;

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
struct OriginRules {
  bool reaches_routes;  // members of queue groups on other servers take part in the draw
  bool can_be_held;     // its publisher waits while a route or a stream has no room
  bool reaches_services = true;
  bool follows_imports = false;  // of services; the first server has followed them for routes
};

/// Source: docs/internals/spec/route-protocol.md section 5.3.
inline constexpr std::array<OriginRules, 11> kOriginRules = {{
    {.reaches_routes = true, .can_be_held = true, .follows_imports = true},      // kClient
    {.reaches_routes = false, .can_be_held = false},                             // kRoute
    {.reaches_routes = true, .can_be_held = false, .follows_imports = true},     // kServer
    {.reaches_routes = false, .can_be_held = false, .reaches_services = false},  // kResponse
    {.reaches_routes = true, .can_be_held = false, .follows_imports = true},     // kStreamRequest
    {.reaches_routes = true, .can_be_held = false},                          // kImportedResponse
    {.reaches_routes = true, .can_be_held = true, .follows_imports = true},  // kDownlink
    // Each member of a cluster has its own uplink, and gets its own copy.
    {.reaches_routes = false, .can_be_held = true, .follows_imports = true},  // kUplink
    {.reaches_routes = true, .can_be_held = false},                           // kStreamResponse
    {.reaches_routes = true, .can_be_held = false, .follows_imports = true},  // kStreamDelivery
    {.reaches_routes = false, .can_be_held = false},                          // kRoutedResponse
}};

/// The publisher of the message that is being delivered.
struct Source {
  Recipient* client;  // null: no client, on another shard, or gone
  uint64_t id;        // of its connection; 0: the server
  unsigned shard;
  /// The message goes only to filters that the match on the publisher's shard is sure to have seen.
  uint64_t as_of = UINT64_MAX;
  Origin origin = Origin::kClient;
  uint32_t passed_rank = 0;  // of a message that a peer has passed on; see PeerFanout::PassOn()

  const OriginRules& rules() const { return kOriginRules[static_cast<size_t>(origin)]; }
};

}  // namespace martlet::delivery
