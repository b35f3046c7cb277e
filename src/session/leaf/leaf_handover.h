// Carries a link to a leaf node or a hub across an upgrade.
#pragma once

#include "handover/fields.h"
#include "leaf/events.h"

namespace martlet::session {

class LeafLink;
struct ShardContext;

/// What a link has beyond its ClientSession; ClientHandover calls it. The peer notices only a
/// pause. What it has been told of the interest here is part of the shard's LeafBoard.
///
/// Thread: the link's shard.
class LeafHandover {
 public:
  /// Names the remote by its place in the settings. It is all that a link needs once it is up.
  static void ExportRemote(const ShardContext& context, const leaf::Solicitation& solicitation,
                           handover::Writer& out);
  /// Fails `in` unless the settings have that remote.
  static leaf::Solicitation ImportRemote(const ShardContext& context, handover::Reader& in);

  /// REQUIRES: it is up.
  static void Export(const LeafLink& link, handover::Writer& out);
  /// Instead of LeafLink::Start() and the handshake. It is up afterwards, also after a failure.
  /// REQUIRES: its login has been imported.
  static void Import(LeafLink& link, handover::Reader& in);
};

}  // namespace martlet::session
