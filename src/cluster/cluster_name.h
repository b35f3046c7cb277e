// Agrees on the name of the cluster.
#pragma once

#include <string>

#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// A configured name replaces a generated one, and of two generated names the greater one wins. An
/// empty name is ignored. The reference accepts it, and the cluster then has no name.
///
/// Source:     docs/internals/spec/cluster-behaviour.md section 5; reference processRouteInfo,
///             processRouteConnect.
class ClusterName {
 public:
  /// No cluster may use this name.
  static constexpr char kReserved[] = "_";

  ClusterName(MeshCore& core, LinkCloser& closer)
      : core_(core), closer_(closer), generated_(core.settings().name_dynamic) {}

  /// Compares the name that the peer announces, and adopts it if it wins. Returns false if the
  /// names conflict; the link has then been closed.
  bool Agree(Link& link, const proto::RouteConnect& connect);
  bool Agree(Link& link, const proto::RouteInfo& info);
  /// Applies new settings, with the name in the configuration.
  void Reload(const Settings& before);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  bool GivesWayTo(const std::string& theirs, bool theirs_dynamic) const;
  void Take(const std::string& name, bool dynamic, const std::string& except_peer);
  void TellChange();

  MeshCore& core_;
  LinkCloser& closer_;
  bool generated_;  // no name is configured
};

}  // namespace martlet::cluster
