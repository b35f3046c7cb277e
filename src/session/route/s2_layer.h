// S2 between a route's socket and the protocol on it. The output half is delivery/s2_output.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <absl/status/status.h>

#include "handover/fields.h"
#include "s2/reader.h"
#include "session/unread_input.h"

namespace martlet::session {

/// Passes bytes through unchanged, up to the point in the stream where compression
/// begins.
///
/// Thread: the session's shard.
class S2Input {
 public:
  /// Starts decompressing; `unread` is the input already received.
  void Begin(UnreadInput& unread);
  bool active() const { return reader_ != nullptr; }
  /// REQUIRES: active().
  s2::Reader& reader() { return *reader_; }

  /// Takes one block off the front of `bytes` and passes it, decompressed, to `sink`.
  absl::Status ReadSome(std::string_view& bytes, uint64_t now_ns, s2::Reader::Sink sink);

  /// A few bytes can expand to megabytes, and a few kilobytes to a second of work. After this much,
  /// the session yields to others.
  bool had_share() const { return decoded_bytes_ >= kShareBytes; }
  void NextShare() { decoded_bytes_ = 0; }

  /// The pending compressed input.
  UnreadInput& unread() { return unread_; }
  const UnreadInput& unread() const { return unread_; }

  /// All input that has come and was not decompressed.
  [[gnu::cold]] void Export(handover::Writer& out) const;
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  static constexpr size_t kShareBytes = size_t{8} << 20;

  std::unique_ptr<s2::Reader> reader_;
  UnreadInput unread_;
  size_t decoded_bytes_ = 0;  // in the turn that began at
  uint64_t turn_ns_ = 0;
};

}  // namespace martlet::session
