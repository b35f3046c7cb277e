// How far a stream is on its way between two clusters; see docs/internals/supercluster.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::jetstream {

enum class MoveStage : uint8_t {
  // At the source.
  kCopying,  // it serves
  kFrozen,   // the move is decided, unless the target is forgotten
  // At the target.
  kIncoming,
  kArrived,  // it serves, and the source may still have its copy
};
constexpr std::array<std::string_view, 4> NamesOf(MoveStage) {
  return {"copying", "frozen", "incoming", "arrived"};
}

/// A cluster that a stream has left, and what others still know the stream by.
struct FormerHome {
  using IsObject = void;
  std::string cluster;
  uint64_t number = 0;                      // of the move away from it, from 1 on
  uint32_t ack_mark = 0;                    // see subject/ack_mark.h
  std::vector<std::string> consumers = {};  // of its sources, at their origins

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("cluster", self.cluster);
    field("number", self.number);
    field("ack_mark", self.ack_mark);
    field.Optional("consumers", self.consumers);
  }
  friend bool operator==(const FormerHome&, const FormerHome&) = default;
};

/// Another cluster has forgotten this one, and has given the name or subjects to a stream of its
/// own.
struct Replacement {
  using IsObject = void;
  std::string cluster;
  std::string stream;
  std::vector<std::string> subjects = {};  // that the replaced stream had

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("cluster", self.cluster);
    field("stream", self.stream);
    field.Optional("subjects", self.subjects);
  }
  friend bool operator==(const Replacement&, const Replacement&) = default;
};

/// A part of the stream's configuration, and so as durable as that.
struct MoveState {
  using IsObject = void;
  MoveStage stage = MoveStage::kCopying;
  std::string cluster;  // the other one
  uint64_t id = 0;
  std::optional<FormerHome> home = {};  // of a frozen source, for the target

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("stage", self.stage);
    field("cluster", self.cluster);
    field("id", self.id);
    field.Optional("home", self.home);
  }
  friend bool operator==(const MoveState&, const MoveState&) = default;
};

}  // namespace martlet::jetstream
