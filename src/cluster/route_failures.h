// Remembers why there is no route to a server, and explains the state of the mesh.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/exported_values.h"
#include "cluster/mesh.h"
#include "cluster/mesh_core.h"
#include "cluster/missing_peers.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// It only observes: no action of the mesh depends on it.
///
/// Bound: kMax addresses besides the configured ones, each until kKeptMs after its last failure.
class RouteFailures {
 public:
  static constexpr size_t kMax = 256;
  static constexpr uint64_t kKeptMs = 120'000;

  RouteFailures(MeshCore& core, const MissingPeers& missing) : core_(core), missing_(missing) {}

  void OnDialFailed(const Target& target, const std::string& error);
  /// A dialled link has told which server it leads to.
  void OnReached(const Link& link);
  void OnUp(const Link& link);
  /// Before the link leaves its peer. The first cause counts, because the end follows an -ERR.
  void OnLinkFailed(const Link& link, std::string_view cause);

  /// The servers that are connected or should be, without this one.
  std::vector<MemberView> Members(uint64_t now_ms) const;

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);

 private:
  struct Entry {
    base::Url url;
    std::string peer_id;  // empty, like the name: it was never reached or announced
    std::string name;
    std::string error;  // empty: nothing has failed
    LinkId failed_link = 0;
    uint64_t since_ms = 0;
    uint64_t last_ms = 0;
    bool was_up = false;
  };

  /// Null if there are too many.
  Entry* EntryOf(const base::Url& url);
  void Fail(Entry& entry, std::string_view error);
  bool IsOutdated(const Entry& entry, uint64_t now_ms) const;

  MeshCore& core_;
  const MissingPeers& missing_;
  std::map<std::string, Entry> entries_;  // by address
};

}  // namespace martlet::cluster
