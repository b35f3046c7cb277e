// Names the sockets on which clients and leaf nodes connect.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace martlet::session {

/// A row of the table of listeners: see listener_table.h.
enum class ListenerId : uint8_t {
  kClients,
  kLeaves,
  kWebsocket,
  kUnixSocket,
  kLeafWebsocket,  // the path /leafnode on the socket of kWebsocket
  kMqtt,
  kMqttWebsocket,  // the path /mqtt on the socket of kWebsocket
};
inline constexpr size_t kListenerCount = 7;

constexpr bool IsMqtt(ListenerId id) {
  return id == ListenerId::kMqtt || id == ListenerId::kMqttWebsocket;
}

/// One value for each listener.
template <class T>
struct PerListener {
  std::array<T, kListenerCount> values = {};

  T& operator[](ListenerId id) { return values[static_cast<size_t>(id)]; }
  const T& operator[](ListenerId id) const { return values[static_cast<size_t>(id)]; }
};

}  // namespace martlet::session
