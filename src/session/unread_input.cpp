#include "session/unread_input.h"

#include <string>

namespace martlet::session {

size_t UnreadInput::bytes() const {
  size_t bytes = 0;
  for (const Piece& piece : pieces_) bytes += piece.bytes.size();
  return bytes;
}

void UnreadInput::Add(std::string_view bytes, base::KeptMemory* memory) {
  if (memory == nullptr) {
    auto* copy = new base::KeptText(std::string(bytes));
    memory = copy;
    bytes = copy->text;
  }
  pieces_.push_back({base::BufferRef(memory), bytes});
}

void UnreadInput::Export(handover::Writer& out) const {
  for (const Piece& piece : pieces_) out.Text(piece.bytes);
}

void UnreadInput::Import(handover::Reader pieces) {
  while (pieces.more()) {
    if (const std::string_view bytes = pieces.Text(); !bytes.empty()) Add(bytes, nullptr);
  }
}

}  // namespace martlet::session
