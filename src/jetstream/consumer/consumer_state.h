// A consumer that does not run, as its changes leave it. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <absl/container/btree_map.h>

#include "jetstream/consumer/key_table.h"
#include "jetstream/stream/records.h"

namespace martlet::jetstream {

/// A change costs what it names, however many messages are pending.
class ConsumerState {
 public:
  explicit ConsumerState(ConsumerRecord record);

  /// With `now_ns` it notes the times of deliveries and acknowledgements.
  void Apply(const ConsumerChange& change, int64_t now_ns = 0);
  /// The same for a whole record, which has no times.
  void Replace(ConsumerRecord record, int64_t now_ns);
  ConsumerRecord Record() const;
  bool is_durable() const { return !head_.config.durable.empty(); }
  bool is_push() const { return head_.config.is_push(); }

 private:
  struct Queue {
    int64_t epoch_ns = 0;
    KeyTable keys;
    absl::btree_map<uint64_t, std::array<int64_t, 3>> leases;
    absl::btree_map<uint64_t, std::string> dying;  // their reasons
  };

  void ApplyQueue(const std::vector<uint64_t>& messages, const QueueRecord& record);
  void ApplyPulls(const std::vector<PullRequest>& pulls);

  ConsumerRecord head_;  // without the members below; rows begin with their keys
  std::map<uint64_t, PullRequest> waiting_;
  absl::btree_map<uint64_t, std::array<int64_t, 3>> pending_;
  absl::btree_map<uint64_t, std::array<uint64_t, 2>> redelivered_;
  std::unique_ptr<Queue> queue_;
};

}  // namespace martlet::jetstream
