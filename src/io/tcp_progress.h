// How the input and output of a TCP connection gets on.
#pragma once

#include <cstdint>

namespace martlet::io {

/// Bytes that the peer has acknowledged since the connection began; 0 if the kernel does not say.
/// A socket whose peer reads slowly may accept nothing for a minute, because the kernel waits until
/// a third of the send buffer is free. This number shows that the peer goes on.
///
/// Thread: any. One system call.
uint64_t AcknowledgedBytes(int fd);

/// Bytes that have arrived since the connection began, read or not; 0 if the kernel does not say.
uint64_t ReceivedBytes(int fd);

/// Whether the peer has closed or reset the connection, even if input is unread. Also for Unix
/// sockets.
bool HasPeerClosed(int fd);

struct TcpBacklog {
  enum class Limit : uint8_t { kUnknown, kPeer, kNetwork };

  Limit limit = Limit::kUnknown;  // kPeer: its receive buffer is full
  uint64_t unsent_bytes = 0;
  uint64_t round_trip_ns = 0;
  uint64_t retransmissions = 0;  // since the connection began
};
/// What keeps the kernel from sending. All is unknown for a socket that is not TCP.
TcpBacklog BacklogOf(int fd);

}  // namespace martlet::io
