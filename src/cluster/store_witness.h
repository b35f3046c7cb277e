// What a server knows of the stores of the others, and what it tells their copies.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/census.h"
#include "cluster/incarnation.h"

namespace martlet::cluster {

/// Whether that witness has made the present incarnation of the other server durable.
bool IsRecordedBy(const IncarnationNotice& witness, const IncarnationNotice& notice);

/// Follows the latest incarnation of each other store, from its own server and from other
/// witnesses. Servers of one name refuse routes to each other, so only a witness sees both a store
/// and its copy. It never declares a store outdated, since its last notice from there may be. Pure.
///
/// Source: docs/internals/founding.md, "Copies of a store".
class StoreWitness {
 public:
  /// For a process to show that it runs. Otherwise the route to it counts as one that lingers.
  static constexpr uint64_t kProofMs = 3000;

  explicit StoreWitness(Incarnations recorded) : known_(std::move(recorded)) {}

  /// Call it after any change, and at NextTimer(). Sets `newer` and `testimony` of `own`, and reads
  /// its other members.
  void Step(std::span<const Neighbour> others, uint64_t now_ms, IncarnationNotice& own);
  uint64_t NextTimer() const { return next_ms_; }

  const Incarnations& known() const { return known_; }
  /// Whether frames may go to that server: each of the two has recorded the other's incarnation.
  bool Admits(std::string_view server_id) const;
  /// After an upgrade, for a server that was connected before.
  void Admit(const std::string& server_id) { processes_[server_id].is_admitted = true; }

 private:
  struct Process {
    uint64_t since_ms = UINT64_MAX;
    bool is_admitted = false;
  };
  using Servers = std::span<const Neighbour>;

  void Follow(Servers others, uint64_t now_ms);
  void Learn(Lineage lineage, const Incarnation& incarnation);
  void MakeRoom(Servers others);
  void Examine(const Neighbour& server, Servers others, uint64_t now_ms, IncarnationNotice& own);
  const Neighbour* Incumbent(Lineage lineage, Servers others) const;

  Incarnations known_;
  std::map<std::string, Process, std::less<>> processes_;  // by server id
  uint64_t next_ms_ = UINT64_MAX;
};

}  // namespace martlet::cluster
