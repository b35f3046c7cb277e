// The stream shard's end of the frames between servers.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "cluster/events.h"
#include "shard/stream/frame_lane.h"

namespace martlet::shard {

/// Passes each frame to the shard that has the route to its server. A frame has a number in front,
/// because the route may change: one that is overtaken then is dropped, so that the order holds.
/// Its top byte names the stream shard, which is the same at both ends.
///
/// Thread: the stream shard's.
class FramePort {
 public:
  static constexpr size_t kFrameBytesMax = size_t{512} << 10;
  static constexpr size_t kStampBytes = 16;

  struct Stamp {
    /// Of the front of these bytes. Nothing: they are too few.
    static std::optional<Stamp> Of(std::string_view stamped);
    std::string_view bytes() const { return {reinterpret_cast<const char*>(this), kStampBytes}; }

    uint64_t run;
    uint64_t number;
  };
  using Sink = absl::FunctionRef<void(std::string_view bytes)>;

  /// `lanes` are borrowed, by shard. `run` is a random number for this process. `wake` is called
  /// for a shard that has got frames.
  FramePort(std::span<FrameLanes> lanes, uint64_t run, std::function<void(unsigned shard)> wake,
            unsigned stream_shard = 0)
      : lanes_(lanes), stamp_{run, uint64_t{stream_shard} << kShardShift}, wake_(std::move(wake)) {}

  /// Accepts any bytes from a route.
  static unsigned StreamShardOf(std::string_view stamped);

  void SetRoutes(const std::vector<cluster::MemberRoute>& routes);
  /// The stores that there are routes to, in ascending order.
  std::vector<uint64_t> Servers() const;
  bool HasRouteTo(uint64_t server) const { return PathTo(server) != nullptr; }

  /// False: it is dropped. A full route is noticed a moment later, and refuses frames briefly.
  bool Send(uint64_t server, std::string_view frame, uint64_t now_ms);
  /// A proto::RaftOffer, which is outside the order of the frames.
  void SendOffer(uint64_t server, std::string_view offer);
  /// At the end of a turn.
  void Publish();

  bool HasWork() const;
  void Receive(
      uint64_t now_ms, Sink take, Sink take_offer = [](std::string_view) {});

  // For frames that go another way.

  Stamp NextStamp() { return {stamp_.run, ++stamp_.number}; }
  /// Of the last Send() on its present route.
  std::optional<Stamp> LastStampTo(uint64_t server) const;
  /// Calls `take` with the frame, unless a later one has come.
  void Take(std::string_view stamped, Sink take);
  /// Whether that frame or a later one has come.
  bool HasTaken(const Stamp& stamp) const;

 private:
  static constexpr unsigned kShardShift = 56;

  struct Path {
    cluster::MemberRoute route;
    uint64_t full_until_ms = 0;
    uint64_t last_number = 0;
  };

  const Path* PathTo(uint64_t server) const;
  bool IsInOrder(const Stamp& stamp);

  const std::span<FrameLanes> lanes_;
  Stamp stamp_;
  const std::function<void(unsigned shard)> wake_;
  std::vector<Path> paths_;
  size_t unpublished_bytes_ = 0;
  absl::flat_hash_map<uint64_t, uint64_t> last_numbers_;  // by the run of the sender
};

}  // namespace martlet::shard
