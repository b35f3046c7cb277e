// The number of bytes that the peer of a TCP connection has acknowledged.
#pragma once

#include <cstdint>

namespace martlet::io {

/// Bytes that the peer has acknowledged since the connection began; 0 if the kernel does not say.
/// A socket whose peer reads slowly may accept nothing for a minute, because the kernel waits until
/// a third of the send buffer is free. This number shows that the peer goes on.
///
/// Thread: any. One system call.
uint64_t AcknowledgedBytes(int fd);

}  // namespace martlet::io
