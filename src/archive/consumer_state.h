// The position of a consumer, as nats-server stores it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace martlet::archive {

struct ConsumerState {
  struct Position {
    uint64_t consumer = 0;  // number of deliveries
    uint64_t stream = 0;    // sequence
  };
  struct Pending {
    uint64_t sequence = 0;
    uint64_t delivery = 0;
    int64_t time_ns = 0;
  };
  struct Redelivered {
    uint64_t sequence = 0;
    uint64_t times = 0;
  };

  Position delivered;
  Position floor;
  std::vector<Pending> pending;
  std::vector<Redelivered> redelivered;
};

/// Reads an `o.dat`. Nothing: it is damaged.
///
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 3; reference
/// decodeConsumerState.
std::optional<ConsumerState> ReadConsumerState(std::string_view text);

}  // namespace martlet::archive
