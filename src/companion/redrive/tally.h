// Counts what has become of the copies, and says so. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace martlet::redrive {

class Tally {
 public:
  /// Planted copies can each have a reason of their own. Further reasons are counted together.
  static constexpr size_t kReasonsMax = 50;
  static constexpr size_t kExamplesMax = 5;

  /// `position` is the message's sequence in `origin`; 0 in a dry run. Call it in the order of the
  /// copies. A duplicate was stored by an earlier attempt.
  void Sent(const std::string& origin, uint64_t position, bool is_duplicate);
  void Skipped(uint64_t sequence, const std::string& reason);
  void Deleted() { ++deleted_; }

  uint64_t sent() const { return sent_; }
  uint64_t skipped() const { return skipped_; }
  uint64_t deleted() const { return deleted_; }
  /// The number of messages that were stored before that of an earlier copy.
  uint64_t reordered() const { return reordered_; }

  /// A line for each origin and each reason, and one with the totals.
  std::vector<std::string> Summary(bool is_dry_run) const;

 private:
  struct Target {
    uint64_t sent = 0;
    uint64_t duplicates = 0;
    uint64_t position_max = 0;
  };
  struct Skips {
    uint64_t count = 0;
    std::string examples;
  };

  std::map<std::string, Target> origins_;
  std::map<std::string, Skips> reasons_;
  uint64_t sent_ = 0;
  uint64_t skipped_ = 0;
  uint64_t deleted_ = 0;
  uint64_t reordered_ = 0;
};

}  // namespace martlet::redrive
