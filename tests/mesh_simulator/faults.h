// The faults in a simulation.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "node.h"
#include "scenario.h"

namespace martlet::sim {

using Nodes = std::vector<std::unique_ptr<Node>>;

/// Creates faults until a given time, and repairs everything by then: all servers run with their
/// final configuration, and the network works. The servers themselves must detect broken
/// connections.
class Faults {
 public:
  Faults(Surroundings& world, const Scenario& scenario, Nodes& nodes)
      : world_(world), scenario_(scenario), nodes_(nodes) {}

  /// Schedules the start of all servers, within two seconds, then the faults, and the changes of
  /// subscribers.
  void Plan();
  /// Adds upgrades, from the start of the servers until the faults end.
  void PlanUpgrades();

 private:
  void PlanOne(uint64_t at_ms, uint64_t lasts_ms);
  void PlanInterest();
  void Strike(uint64_t lasts_ms);
  void BreakConnections(bool silently);
  void BreakDialledEnds();
  void Cut(uint64_t lasts_ms);
  void Part(uint64_t lasts_ms);
  void Restart(uint64_t lasts_ms);
  void ReloadOne(uint64_t lasts_ms);
  void PinAccount();
  void Undo();
  cluster::Settings WithNewId(const cluster::Settings& settings, size_t server);

  int AnyServer() {
    return static_cast<int>(world_.random.Below(static_cast<uint32_t>(nodes_.size())));
  }
  Node& At(int server) { return *nodes_[static_cast<size_t>(server)]; }

  Surroundings& world_;
  const Scenario& scenario_;
  Nodes& nodes_;
  uint64_t ids_ = 0;
};

}  // namespace martlet::sim
