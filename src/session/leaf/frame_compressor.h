// What a link over WebSocket needs from its connection.
#pragma once

#include "s2/writer.h"

namespace martlet::session {

/// nats-server applies S2 to the finished WebSocket frames, so the link cannot do it by itself.
class FrameCompressor {
 public:
  /// Compresses all that follows in both directions, or changes the level.
  virtual void CompressFrames(s2::Level level) = 0;
  /// The link is up, so its peer may send more at a time.
  virtual void TrustFrames() = 0;

 protected:
  ~FrameCompressor() = default;
};

}  // namespace martlet::session
