// The routes of one shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/events.h"
#include "handover/fields.h"
#include "shard/control_messages.h"
#include "shard/peer/peer_links.h"
#include "shard/stream/frame_lane.h"

namespace martlet::shard {

/// Adopts the sockets of routes, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Routes final : public PeerLinks {
 public:
  /// `frames` are borrowed, by stream shard; none: the server has no use for frames.
  Routes(Shard& shard, std::vector<FrameLanes*> frames)
      : PeerLinks(shard, "route", &Staying::routes), frames_(std::move(frames)) {}

  /// The socket is one of a route from now on; the shard owns the connection.
  Connection* Adopt(const AdoptRouteRecord& record);
  /// Owns the action.
  void Perform(const RouteActionRecord& record);
  void Tell(cluster::Event event);

  bool has_frames() const {
    return std::ranges::any_of(frames_, [](FrameLanes* one) { return one->outbound.HasWork(); });
  }
  /// Passes the frames of the stream shards to their routes.
  void SendFrames();
  /// For a stream shard, which gets it after PublishFrames(). Without room it is dropped.
  void OnFrame(cluster::LinkId link, std::string_view frame);
  /// Calls `wake(stream_shard)` for those that have got any.
  template <class Wake>
  void PublishFrames(Wake wake) {
    for (unsigned i = 0; i < frames_.size(); ++i) {
      if (frames_[i]->inbound.Publish()) wake(i);
    }
  }

  // For an upgrade.

  /// Whether the routes have been told all interest, and none is about to end.
  [[gnu::cold]] bool is_idle() const;
  /// With the interest that they have been told, and the barriers that wait for them.
  [[gnu::cold]] void Export(handover::Writer& out);
  [[gnu::cold]] void Import(handover::Reader& in);
  [[gnu::cold]] void FinishImport() override;

 private:
  struct Performer;

  void ReportClosed(cluster::LinkClosed closed) override { Tell(closed); }
  PeerConnection* ImportConnection(int fd, handover::Reader& in) override;

  const std::vector<FrameLanes*> frames_;
};

}  // namespace martlet::shard
