// The routes of one shard.
#pragma once

#include <string_view>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "cluster/events.h"
#include "shard/control_messages.h"
#include "shard/frame_lane.h"

namespace martlet::shard {

class RouteConnection;
class Shard;

/// Adopts the sockets of routes, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Routes {
 public:
  /// `frames` are borrowed; null: the server has no use for frames.
  Routes(Shard& shard, FrameLanes* frames) : shard_(shard), frames_(frames) {}

  /// The socket is one of a route from now on; the shard owns the connection.
  RouteConnection* Adopt(const AdoptRouteRecord& record);
  /// Owns the action.
  void Perform(const RouteActionRecord& record);
  void Tell(cluster::Event event);
  void Forget(RouteConnection& connection);
  /// Closes the routes that a reload has taken out of `pinned_certs`.
  void OnSettings(const ClusterOptions& before);
  /// All of them, for the end of the server.
  void CloseAll();

  bool has_frames() const { return frames_ != nullptr && frames_->outbound.HasWork(); }
  /// Passes the frames of the stream shard to their routes.
  void SendFrames();
  /// For the stream shard, which gets it after PublishFrames(). Without room it is dropped.
  void OnFrame(cluster::LinkId link, std::string_view frame);
  /// Returns whether there were any.
  bool PublishFrames() { return frames_ != nullptr && frames_->inbound.Publish(); }

 private:
  struct Performer;

  Shard& shard_;
  FrameLanes* const frames_;
  absl::flat_hash_map<cluster::LinkId, RouteConnection*> links_;  // that are still in the books
};

}  // namespace martlet::shard
