// Tells a migration whether the servers have room for its streams, which no account can see.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

class Account;
class Cluster;

/// A stream that is to be created, or to grow if the account has one of that name.
struct PlannedStream {
  using IsObject = void;
  std::string name;
  Storage storage = Storage::kFile;
  int64_t replicas = 1;
  int64_t max_bytes = 0;
  int64_t added_bytes = 0;  // to each replica

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field.Optional("storage", self.storage);
    field("num_replicas", self.replicas);
    field.Optional("max_bytes", self.max_bytes);
    field.Optional("added_bytes", self.added_bytes);
  }
};

/// The body of `$JS.API.INFO`, which other servers ignore.
struct CapacityRequest {
  using IsObject = void;
  std::optional<std::vector<PlannedStream>> streams;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("martlet_capacity", self.streams);
  }
};

/// The member `martlet_capacity` of the response. It tells no more than attempts would.
struct CapacityResponse {
  using IsObject = void;
  std::vector<std::string> refusals;  // one for each stream; empty: it fits beside those before it
  // As in JetStreamOptions.
  int64_t max_ack_pending = 0;
  int64_t max_request_batch = 0;
  int64_t max_duplicate_window_ns = 0;
  int64_t max_consumers = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("refusals", self.refusals);
    field("max_ack_pending", self.max_ack_pending);
    field("max_request_batch", self.max_request_batch);
    field("duplicate_window", self.max_duplicate_window_ns);
    field("default_max_consumers", self.max_consumers);
  }
};

/// It bounds the work and the response for one request.
inline constexpr size_t kPlannedStreamsMax = 10'000;

/// It changes nothing. In a cluster it runs on the meta leader.
CapacityResponse CheckCapacity(const Account& account, const std::vector<PlannedStream>& streams);

// The two forms of StreamRegistry::CheckCapacity().
std::vector<std::string> CheckOnServer(const Account& account,
                                       const std::vector<PlannedStream>& streams);
std::vector<std::string> CheckOnCluster(Cluster& cluster, const Account& account,
                                        const std::vector<PlannedStream>& streams);

}  // namespace martlet::jetstream
