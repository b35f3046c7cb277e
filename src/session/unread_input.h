// Input that has come and cannot be read yet.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/kept_memory.h"
#include "delivery/session.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// What came while a session was paused, in order.
///
/// Thread: the session's shard.
/// Memory: keeps that which the bytes lie in, or copies them where it cannot be kept.
class UnreadInput {
 public:
  bool empty() const { return pieces_.empty(); }
  size_t bytes() const;
  void Clear() { pieces_.clear(); }

  /// `memory`: what the bytes lie in; null: it cannot be kept.
  void Add(std::string_view bytes, base::KeptMemory* memory);

  /// Hands out piece by piece, for as long as `session` takes input. `read(bytes, memory)` returns
  /// what it has left of one: that, and all behind it, is for the next time.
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
