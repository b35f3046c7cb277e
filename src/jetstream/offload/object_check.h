// Finds missing and damaged objects before a reader does.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "jetstream/offload/bucket_job.h"
#include "jetstream/offload/offload_part.h"

namespace martlet::jetstream {

/// Reads and authenticates each object of a stream about once in kRoundMs, from a random one on, so
/// that it needs no stored position. It reads suspects at once, and bad ones again until they are
/// whole or dropped. It changes nothing.
///
/// Ownership: that of an OffloadLeader.
/// Bound:     one job, which holds about a megabyte.
class ObjectCheck final : public OffloadPart {
 public:
  static constexpr uint64_t kRoundMs = uint64_t{30} * 24 * 3'600'000;

  explicit ObjectCheck(Context& context);

  /// A list of the folder has lacked them, although no later leader has deleted anything.
  void Suspect(const std::vector<OffloadObject>& objects);
  /// In each turn.
  void Work();

  /// Names the first bad object, or is empty.
  std::string Error() const;

 private:
  struct Doubt {
    uint64_t id = 0;
    std::string fault = {};  // empty: it has not been read yet
  };

  const OffloadObject* NextDoubt();
  const OffloadObject* NextInRound();
  void Conclude();

  std::map<uint64_t, Doubt> doubts_;  // by first sequence
  uint64_t last_doubt_ = 0;
  uint64_t doubts_at_ms_ = 0;
  uint64_t next_ = 0;  // a sequence; 0: the round has not begun
  uint64_t round_at_ms_;
  OffloadObject checked_;
  std::shared_ptr<absl::Status> outcome_;  // the worker's, until the job is done
  std::unique_ptr<BucketJob> job_;
};

}  // namespace martlet::jetstream
