// Negotiates the compression of routes with each peer.
#pragma once

#include <chrono>
#include <cstdint>

#include "cluster/compression.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// In the reference, the handshake decides about compression. Every change except one between
/// levels needs a new handshake, so the routes are closed and dialled again, and messages published
/// meanwhile are lost. Two Martlets announce a new mode to each other instead, and each starts to
/// compress after a line of its own:
///
///      A                                  B
///      |-- s2_fast, and yours? ---------->|
///      |<- accept; from here on compressed|
///      |-- s2_fast; from here on compressed ->
///
/// A server that has started to compress never stops, but it can send uncompressed blocks.
///
/// Source:     docs/internals/spec/route-protocol.md section 7; reference
/// negotiateRouteCompression.
class RouteCompression {
 public:
  RouteCompression(MeshCore& core, LinkCloser& closer) : core_(core), closer_(closer) {}

  enum class Outcome : uint8_t {
    kPlain,
    kAnotherInfoComes,  // after the switch to compression
    kRefused,           // the link has been closed
  };
  /// For the handshake. `info` is the first one of the peer.
  Outcome Negotiate(Link& link, const proto::RouteInfo& info);
  void OnRoundTrip(Link& link, std::chrono::nanoseconds time);
  /// The mode in the settings has changed.
  void Reload();
  /// The mode of the peer has changed.
  void OnChange(Link& link, const proto::RouteInfo& info);

 private:
  void Begin(Link& link, CompressionMode chosen);
  CompressionMode LevelAt(std::chrono::nanoseconds round_trip) const;
  void TellMode(const Link& link, bool compresses, bool asks);
  bool Change(Link& link, CompressionMode theirs);
  void SetLevel(Link& link, CompressionMode mode);

  MeshCore& core_;
  LinkCloser& closer_;
};

}  // namespace martlet::cluster
