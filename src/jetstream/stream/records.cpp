#include "jetstream/stream/records.h"

namespace martlet::jetstream {

DEFINE_VALUE_MEMBERS(ConsumerRecord);

DEFINE_VALUE_MEMBERS(ReplicaRecord);

void LossRecord::Add(const std::vector<uint64_t>& lost, uint64_t lost_bytes,
                     uint64_t last_sequence) {
  sequences.insert(sequences.begin(), lost.begin(), lost.end());
  sequences.resize(std::min(sequences.size(), kSequencesMax));
  std::ranges::sort(sequences);
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  bytes += lost_bytes;
  noticed_behind = last_sequence;
}

}  // namespace martlet::jetstream
