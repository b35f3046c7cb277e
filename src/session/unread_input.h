// Input that has come and cannot be read yet.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/kept_memory.h"
#include "delivery/session.h"
#include "handover/fields.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// The input received while a session was paused, in order.
///
/// Thread: the session's shard.
/// Memory: retains the memory that holds the bytes, or copies them if it cannot be retained.
class UnreadInput {
 public:
  bool empty() const { return pieces_.empty(); }
  size_t bytes() const;
  void Clear() { pieces_.clear(); }
  /// Writes a text for each piece.
  void Export(handover::Writer& out) const;
  /// Adds all texts of a group.
  void Import(handover::Reader pieces);

  /// `memory` holds the bytes; null: it cannot be retained.
  void Add(std::string_view bytes, base::KeptMemory* memory);

  /// Hands out pieces while `session` accepts input. `read(bytes, memory)` returns the unread rest
  /// of a piece, which is kept with all later pieces for the next call.
  template <class Read>
  void Resume(const Session& session, Read&& read) {
    size_t done = 0;
    for (; done < pieces_.size() && !session.paused() && !session.closing(); ++done) {
      Piece& piece = pieces_[done];
      piece.bytes = read(piece.bytes, piece.memory.get());
      if (!piece.bytes.empty()) break;
    }
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<ptrdiff_t>(done));
  }

 private:
  struct Piece {
    base::BufferRef memory;
    std::string_view bytes;
  };
  std::vector<Piece> pieces_;
};

}  // namespace martlet::session
