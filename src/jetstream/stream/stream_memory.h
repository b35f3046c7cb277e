// Copies what a stream without replicas has only in memory into a KeptStream, and back.
#pragma once

namespace martlet::jetstream {

class Stream;
struct KeptStream;

/// Sees the parts of a stream that is no replica, and those of its consumers.
class StreamMemory {
 public:
  static void Keep(Stream& stream, KeptStream& kept);
  /// The stream has its messages and consumers.
  static void Resume(KeptStream& kept, Stream& stream);
};

}  // namespace martlet::jetstream
