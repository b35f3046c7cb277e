// What an entry of a Raft log says about requests to the API. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "jetstream/shared/notes.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {

struct RequestRecord {
  // The numbers are stored.
  enum class Outcome : uint8_t {
    kNone = 0,
    kUnknown = 1,  // a leader has taken it, or an equal one
    kBegun = 2,    // a purge that takes several entries, or an erasure
    kDone = 3,
  };
  using IsObject = void;
  uint64_t key = 0;
  Outcome outcome = Outcome::kNone;
  std::string answer = {};  // for kDone; empty: it has succeeded
  // For kBegun, so that any replica can finish it.
  uint64_t purged = 0;
  uint64_t below = 0;
  uint64_t keep = 0;
  std::optional<note::Request> request = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("outcome", self.outcome);
    field("answer", self.answer);
    field("purged", self.purged);
    field("below", self.below);
    field("keep", self.keep);
    field("request", self.request);
  }
};

/// The records for a leader's next entry. A creation that has changed nothing gets no entry of
/// its own: until the next one, performing it again has the same result.
class UnloggedRequests {
 public:
  static constexpr size_t kIdleBytesMax = 16384;

  void Add(const RequestRecord& record) { WireWriter(bytes_).Write(record); }
  /// No entry is due. Beyond kIdleBytesMax it forgets the records.
  void Trim() {
    if (bytes_.size() <= kIdleBytesMax) return;
    std::string().swap(bytes_);
    is_complete_ = false;
  }
  /// Nothing: some are missing, so the entry must look like one of a leader that keeps no records.
  std::optional<std::string> Take() {
    std::string bytes = std::exchange(bytes_, {});
    if (!std::exchange(is_complete_, true)) return std::nullopt;
    return bytes;
  }

 private:
  std::string bytes_;
  bool is_complete_ = true;
};

}  // namespace martlet::jetstream
