#include "session/route/s2_layer.h"

#include <utility>

namespace martlet::session {

void S2Input::Begin(UnreadInput& unread) {
  if (active()) return;
  reader_ = std::make_unique<s2::Reader>();
  unread_ = std::exchange(unread, {});
}

absl::Status S2Input::ReadSome(std::string_view& bytes, uint64_t now_ns, s2::Reader::Sink sink) {
  if (std::exchange(turn_ns_, now_ns) != now_ns) decoded_bytes_ = 0;
  return reader_->ReadSome(bytes, [&](std::string_view decoded) {
    decoded_bytes_ += decoded.size();
    sink(decoded);
  });
}

void S2Input::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(active());
  if (!active()) return;
  const handover::Writer::Group pieces(out);
  out.Text(reader_->Unfinished());
  unread_.Export(out);
}

void S2Input::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  if (!fields.Flag()) return;
  reader_ = std::make_unique<s2::Reader>();
  unread_.Import(fields.Group());
}

}  // namespace martlet::session
