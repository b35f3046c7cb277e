// A consumer that does not run, as its changes leave it. Pure.
#pragma once

#include <array>
#include <cstdint>

#include <absl/container/btree_map.h>

#include "jetstream/stream/records.h"

namespace martlet::jetstream {

/// A change costs what it names, however many messages are pending.
class ConsumerState {
 public:
  explicit ConsumerState(ConsumerRecord record);

  void Apply(const ConsumerChange& change);
  ConsumerRecord Record() const;

 private:
  ConsumerRecord head_;  // without the next two, whose rows begin with their keys
  absl::btree_map<uint64_t, std::array<int64_t, 3>> pending_;
  absl::btree_map<uint64_t, std::array<uint64_t, 2>> redelivered_;
};

}  // namespace martlet::jetstream
