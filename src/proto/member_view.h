// Another server of the cluster, as the mesh shows it to the monitor.
#pragma once

#include <cstdint>
#include <string>

namespace martlet::proto {

struct MemberView {
  enum class State : uint8_t {
    kConnected,
    kLeaving,      // connected, and in lame duck mode
    kSilent,       // connected, and it answers no PING
    kMissing,      // a configured route
    kLost,         // known by gossip, and connected earlier
    kUnreachable,  // known by gossip, and never connected
  };

  std::string id;  // empty, like the name: a configured route that has never answered
  std::string name;
  std::string address;        // of its cluster port
  std::string software = {};  // "Martlet 0.1.0"; only while it is connected
  State state = State::kConnected;
  std::string error = {};
  uint64_t failing_ms = 0;

  bool is_connected() const { return state <= State::kLeaving; }
};

}  // namespace martlet::proto
