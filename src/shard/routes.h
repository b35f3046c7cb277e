// The routes of one shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "cluster/events.h"
#include "handover/fields.h"
#include "shard/control_messages.h"
#include "shard/frame_lane.h"
#include "shard/handover_record.h"

namespace martlet::shard {

class Connection;
class RouteConnection;
class Shard;

/// Adopts the sockets of routes, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Routes {
 public:
  /// `frames` are borrowed, by stream shard; none: the server has no use for frames.
  Routes(Shard& shard, std::vector<FrameLanes*> frames)
      : shard_(shard), frames_(std::move(frames)) {}

  bool empty() const { return links_.empty(); }
  /// The socket is one of a route from now on; the shard owns the connection.
  RouteConnection* Adopt(const AdoptRouteRecord& record);
  /// Owns the action.
  void Perform(const RouteActionRecord& record);
  void Tell(cluster::Event event);
  /// Its session has ended. The socket may still have output to send.
  void Forget(RouteConnection& connection);
  void OnDestroyed(RouteConnection& connection) { std::erase(ending_, &connection); }
  /// Closes the routes that a reload has taken out of `pinned_certs`.
  void OnSettings(const ClusterOptions& before);
  /// All of them, for the end of the server.
  void CloseAll();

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

  // For an upgrade (routes_handover.cpp). Routes that are in their handshake do not stay.

  [[gnu::cold]] Staying::Count Count() const;
  /// Also one that is closing.
  [[gnu::cold]] bool Has(const Connection& connection) const;
  /// To be called until it returns true: their sockets are gone. That takes at most a second.
  [[gnu::cold]] bool CloseThoseThatCannotStay();
  /// Whether the routes have been told all interest, and none is about to end.
  [[gnu::cold]] bool is_idle() const;
  /// With the interest that they have been told, and the barriers that wait for them.
  /// REQUIRES: no send is in flight. They are of no use afterwards.
  [[gnu::cold]] void Export(handover::Writer& out);
  [[gnu::cold]] void Import(handover::Reader& in);
  /// REQUIRES: all shards have put their subscriptions into the index.
  [[gnu::cold]] void FinishImport();

 private:
  struct Performer;

  Shard& shard_;
  const std::vector<FrameLanes*> frames_;
  absl::flat_hash_map<cluster::LinkId, RouteConnection*> links_;  // that are still in the books
  std::vector<RouteConnection*> ending_;                          // that are not
  uint64_t flush_until_ms_ = 0;                                   // 0: no upgrade is closing routes
};

}  // namespace martlet::shard
