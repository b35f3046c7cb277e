// Accepts clients and hands each to the shard that has room.
#pragma once

#include <cstdint>

#include "session/listener_id.h"
#include "shard/client/acceptor.h"

namespace martlet::shard {

class Shard;

/// One shard's accept on a listening socket that all shards share.
///
/// Ownership:  its shard owns it; the socket is the control shard's.
/// Thread:     its shard's.
class Listener {
 public:
  Listener(Shard& shard, session::ListenerId id);

  void Open(int fd);
  /// Stops accepting. Calls the shard's OnListenerClosed when the socket is no longer in use.
  void Close() { acceptor_.Stop(); }
  bool open() const { return acceptor_.active(); }

 private:
  static constexpr uint64_t kFirstPauseMs = 10;

  void LogError(int error, uint64_t pause_ms);

  Shard& shard_;
  const session::ListenerId id_;
  Acceptor acceptor_;
};

}  // namespace martlet::shard
