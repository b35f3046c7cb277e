// The table of listeners: all that differs between the sockets on which clients and leaf
// nodes connect.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <martlet/options.h>

#include "base/log.h"
#include "session/listener_id.h"
#include "session/server_settings.h"

namespace martlet::session {

struct ListenerAddress {
  // For TCP.
  std::string host = {};
  int port = 0;                // -1: any free one
  bool is_advertised = false;  // peers are told another address
  // For a Unix socket.
  std::string path = {};
  uint32_t mode = 0;

  /// "listen tcp 0.0.0.0:4222", the start of Go's error texts for a listener.
  std::string ErrorPrefix() const;
};

/// One kind of listener. The server binds, opens, serves and closes each by its row alone.
struct ListenerRow {
  enum class Family : uint8_t { kTcp, kUnix };
  enum class Protocol : uint8_t { kNats, kNatsOverWebsocket, kLeaf, kMqtt };

  ListenerId id;
  Family family;
  /// None: the options do not ask for this listener, or it shares the socket of another one. The
  /// latter has neither `announce` nor `failure`.
  std::optional<ListenerAddress> (*address)(const Options& options);
  Protocol protocol;
  /// Its name in allowed_connection_types.
  std::string_view connection_type;
  /// Adds its layers to the server's general terms, and changes the access where it differs.
  void (*adapt)(const Options& options, const Listeners& listeners, ListenerTerms& terms);
  /// Logs that it listens. `address` has the bound port.
  void (*announce)(const ListenerAddress& address, const ListenerSettings& settings,
                   base::Log& log);
  /// The last log line if it cannot listen. `why` is in Go's words.
  std::string (*failure)(const ListenerAddress& address, const std::string& why);
};

/// In the order of ListenerId.
std::span<const ListenerRow, kListenerCount> ListenerTable();
inline const ListenerRow& RowOf(ListenerId id) { return ListenerTable()[static_cast<size_t>(id)]; }

/// Whether anybody can connect to the listener.
bool IsServed(ListenerId id, const Options& options);

/// Who may connect to the listener, through which layers, and what they are told. `info` and
/// `own_urls` are those of the client port.
ListenerTerms TermsOf(ListenerId id, const Options& options, const proto::ServerInfo& info,
                      const Listeners& listeners, const std::vector<std::string>& own_urls);

}  // namespace martlet::session
