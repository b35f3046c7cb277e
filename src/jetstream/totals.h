// The sums over the streams of an account or of the server.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace martlet::jetstream {

/// Bytes that streams take, and that they have reserved with max_bytes.
struct Usage {
  int64_t memory = 0;
  int64_t store = 0;
  int64_t reserved_memory = 0;
  int64_t reserved_store = 0;
};

/// A stream adds its messages and bytes before it answers, and after each kUncountedBytesMax. So
/// streams that write at the same time can each pass a limit by that much, and one message.
///
/// Thread: any.
struct Totals {
  using Number = std::atomic<int64_t>;
  static constexpr int64_t kUncountedBytesMax = 16 << 10;

  int64_t local_store() const { return std::max<int64_t>(store - offloaded, 0); }
  Usage usage() const { return {memory, local_store(), reserved_memory, reserved_store}; }

  Number memory{0};
  Number store{0};
  Number offloaded{0};         // of that; only for the server, whose limit is that of its disk
  Number offloading_store{0};  // of the rest, what the streams that offload have; likewise
  Number reserved_memory{0};
  Number reserved_store{0};
  Number streams{0};
  Number replicated{0};  // of these
  Number consumers{0};
  Number followed_consumers{0};  // of replicas that do not lead
  Number messages{0};
  Number fetched_bytes{0};          // from the bucket
  Number borrowed_cache{0};         // see ChunkCache::capacity()
  Number shards_without_bucket{0};  // see BucketWatch

  Number requests{0};  // to the API
  Number errors{0};
  Number dead_letters{0};          // copies that another stream has stored
  Number dropped_dead_letters{0};  // dying messages that were removed without one
};

/// Streams with the same number of replicas are a tier.
inline constexpr size_t kTiers = 5;
constexpr size_t TierOf(int64_t replicas) {
  return static_cast<size_t>(std::clamp<int64_t>(replicas, 1, kTiers) - 1);
}

/// The part of an account's totals that one tier has. A stream reserves its bytes once, however
/// many replicas it has.
///
/// Thread: any.
struct TierTotals {
  Totals::Number memory{0};
  Totals::Number store{0};
  Totals::Number reserved_memory{0};
  Totals::Number reserved_store{0};
  Totals::Number streams{0};
  Totals::Number consumers{0};
};

/// What an account has in the other clusters of a shared JetStream.
///
/// Thread: any. The first stream shard writes.
struct ElsewhereTotals {
  TierTotals all;  // with limits by tiers a stream reserves its bytes once, else for each replica
  std::array<TierTotals, kTiers> tiers;
};

}  // namespace martlet::jetstream
