// Keeps the copies of one publisher in order in a stream, while many are under way.
//
// Source: docs/internals/mqtt.md, "Order of writes".
#pragma once

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"

namespace martlet::mqtt {

/// The end of a copy's reply subject, which is not stored and which other servers ignore:
///
///   $MQTT.JSA.{origin}.W.{queue}.{number}.{distance}.{attempt}.{stream}.{is local}
struct WriteTag {
  /// For `stream`: its id is not known yet; it has answered without telling one.
  static constexpr uint64_t kAnyStream = 0;
  static constexpr uint64_t kNoStream = 1;

  std::string_view writer = {};  // all in front of the number
  uint64_t number = 0;
  uint64_t distance = 0;  // back to the unconfirmed write that it must follow; 0: there is none
  uint64_t attempt = 0;
  /// The one whose answer is awaited. A stream of another domain gets no second attempt, so it must
  /// not refuse the copy.
  uint64_t stream = kAnyStream;
  uint64_t is_local = 0;  // 1: that stream is in the publisher's cluster

  /// The same on all replicas.
  static uint64_t StreamId(int64_t created_ns) {
    return kNoStream + 1 + static_cast<uint64_t>(created_ns) % 999'999'937;
  }

  /// All behind `writer`.
  void AppendTo(std::string& reply) const {
    std::array<char, 21> token = {'.'};
    for (const uint64_t field : {number, distance, attempt, stream, is_local})
      reply.append(token.data(), std::to_chars(token.data() + 1, token.end(), field).ptr);
  }

  static std::optional<WriteTag> Parse(std::string_view reply) {
    if (!reply.starts_with("$MQTT.JSA.")) return std::nullopt;
    const size_t kind = reply.find(".W.");
    const size_t dot = kind == reply.npos ? kind : reply.find('.', kind + 3);
    if (dot == reply.npos) return std::nullopt;
    WriteTag tag = {.writer = reply.substr(0, dot)};
    const char* at = reply.data() + dot;
    const char* const end = reply.data() + reply.size();
    for (uint64_t* field : {&tag.number, &tag.distance, &tag.attempt, &tag.stream, &tag.is_local}) {
      if (at == end || *at != '.') return std::nullopt;
      const std::from_chars_result read = std::from_chars(at + 1, end, *field);
      if (read.ec != std::errc()) return std::nullopt;
      at = read.ptr;
    }
    return tag.distance <= tag.number ? std::optional(tag) : std::nullopt;
  }
};

/// The description of the error for a write whose predecessor has not come.
inline constexpr std::string_view kWriteOutOfOrder = "an earlier message is missing";

/// How far a stream's leader has got with each writer. Nothing of it is stored: a write that is
/// refused without need comes again as soon as its predecessor is confirmed.
///
/// Bound: twice kWritersMax; those that have been silent longest are forgotten.
class WriteOrder {
 public:
  static constexpr size_t kWritersMax = 16384;

  /// Whether the stream with the id `stream` may take that write now.
  bool Admit(const WriteTag& tag, uint64_t stream) {
    if (tag.stream != stream && tag.stream != WriteTag::kAnyStream) return true;
    if (recent_.size() >= kWritersMax) {
      earlier_.swap(recent_);
      recent_.clear();
    }
    const uint64_t writer = base::TableHash(tag.writer, 0);
    uint64_t& end = recent_[writer];
    if (end == 0) {
      if (const auto found = earlier_.find(writer); found != earlier_.end()) end = found->second;
    }
    if (tag.distance != 0 && end <= tag.number - tag.distance) return false;
    if (end <= tag.number) end = tag.number + 1;
    return true;
  }

 private:
  absl::flat_hash_map<uint64_t, uint64_t> recent_, earlier_;  // the number behind the last write
};

}  // namespace martlet::mqtt
