// How much of a route's waiting output is frames of replication.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "handover/fields.h"

namespace martlet::session {

/// An upper bound, without a record for each frame. Frames have their own allowance, so that
/// messages of clients on the same connection cannot keep them out.
class FrameBacklog {
 public:
  static constexpr uint64_t kBytesMax = uint64_t{16} << 20;

  /// Counts a frame if there is room for it. `sent` and `pending` are those of the connection.
  bool Admit(uint64_t bytes, uint64_t sent, uint64_t pending) {
    if (sent >= older_end_ || pending == 0) {
      older_ = std::min(std::exchange(newer_, 0), pending);
      older_end_ = sent + pending;
    }
    if (std::min(older_ + newer_, pending) + bytes > kBytesMax) return false;
    newer_ += bytes;
    return true;
  }

  void Export(handover::Writer& out) const {
    const handover::Writer::Group group(out);
    for (const uint64_t bytes : {older_, older_end_, newer_}) out.Number(bytes);
  }
  void Import(handover::Reader& in) {
    handover::Reader fields = in.Group();
    for (uint64_t* bytes : {&older_, &older_end_, &newer_}) *bytes = fields.Number();
  }

 private:
  uint64_t older_ = 0;  // these have left when the connection has sent `older_end_`
  uint64_t older_end_ = 0;
  uint64_t newer_ = 0;
};

}  // namespace martlet::session
