// A published message on its way to subscribers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/kept_memory.h"
#include "subject/filter.h"

namespace martlet::delivery {

inline constexpr size_t kLeafOriginBytesMax = 4096;
/// Stands for the origin of a link that has named no cluster. No cluster may have this name.
inline constexpr std::string_view kNoLeafOrigin = "_";

/// Views of one message, or of a run: consecutive messages from one publisher that differ only in
/// their payload bytes. The caller defines how long the views are valid. In memory, each payload is
/// followed by CR LF.
struct Message {
  subject::AccountId account = subject::kGlobalAccount;
  bool is_private : 1 = false;  // it has come through a service import: no stream import shows it
  // The first server has found subject::kTransferGroup for it, or a hub has named the other group.
  bool is_in_transfer : 1 = false;
  uint8_t trail_bytes = 0;
  uint16_t leaf_origin_bytes = 0;
  std::string_view subject;
  std::string_view shown_subject;     // what subscribers read in its place; empty: the subject
  std::string_view reply;             // empty: none
  std::string_view header_size_text;  // digits as the publisher wrote them
  std::string_view size_text;
  uint32_t header_bytes = 0;  // of the payload's front; 0: no header block
  uint32_t count = 1;
  size_t stride = 0;                   // from one payload of a run to the next
  const uint32_t* picks = nullptr;     // numbers of the messages that are meant; null: all in order
  std::string_view payload;            // the first one: header block and body
  base::KeptMemory* memory = nullptr;  // holds the payloads; null: it cannot be kept
  const char* leaf_origin_data = nullptr;  // the trail follows it

  /// The cluster behind the link by which it has entered its account, here or on a peer. Empty: it
  /// is not from a link.
  std::string_view leaf_origin() const { return {leaf_origin_data, leaf_origin_bytes}; }
  /// Removes the trail. REQUIRES: it has at most kLeafOriginBytesMax bytes.
  void set_leaf_origin(std::string_view origin) {
    leaf_origin_data = origin.data();
    leaf_origin_bytes = static_cast<uint16_t>(origin.size());
    trail_bytes = 0;
  }
  /// See import_trail.h.
  std::string_view trail() const { return {leaf_origin_data + leaf_origin_bytes, trail_bytes}; }
  std::string_view origin_and_trail() const {
    return {leaf_origin_data, size_t{leaf_origin_bytes} + trail_bytes};
  }

  /// The payload of one of `count`, with its line end.
  std::string_view payload_line(uint32_t number) const {
    const size_t at = picks == nullptr ? number : picks[number];
    return {payload.data() + at * stride, payload.size() + 2};
  }
  /// All payloads with their line ends and the bytes between them. Not for picked messages.
  std::string_view span() const {
    return {payload.data(), stride * (count - 1) + payload.size() + 2};
  }
  /// A subset of the messages.
  Message Picked(const uint32_t* numbers, uint32_t how_many) const {
    Message picked = *this;
    picked.picks = numbers;
    picked.count = how_many;
    return picked;
  }
  /// `number` messages of the run, from the given one on.
  Message Part(uint32_t from, uint32_t number) const {
    Message part = *this;
    if (picks == nullptr) {
      part.payload = {payload.data() + from * stride, payload.size()};
    } else {
      part.picks += from;
    }
    part.count = number;
    return part;
  }
};

}  // namespace martlet::delivery
