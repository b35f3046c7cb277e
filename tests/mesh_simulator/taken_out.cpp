#include "taken_out.h"

#include <algorithm>
#include <utility>

#include "checks.h"

namespace martlet::sim {
namespace {

constexpr uint64_t kAloneMs = 20'000;
// What was lost is dialled for again every half a minute at least.
constexpr uint64_t kMemoryMs = 65'000;

bool LeadsTo(const base::Url& route, size_t server) {
  const std::string host = route.hostname();
  return host == AddressOf(static_cast<int>(server)) || host == "n" + std::to_string(server);
}

bool IsWantedByOthers(const Nodes& nodes, size_t server) {
  for (size_t i = 0; i < nodes.size(); ++i) {
    const auto& routes = nodes[i]->settings().routes;
    const auto leads = [&](const base::Url& route) { return LeadsTo(route, server); };
    if (i != server && std::any_of(routes.begin(), routes.end(), leads)) return true;
  }
  return false;
}

void Isolate(const Surroundings& world, size_t servers, size_t server, bool isolated) {
  const auto change = isolated ? &Network::Block : &Network::Unblock;
  for (size_t i = 0; i < servers; ++i) {
    if (i == server) continue;
    (world.network.*change)(static_cast<int>(i), static_cast<int>(server));
    (world.network.*change)(static_cast<int>(server), static_cast<int>(i));
  }
}

void Pass(const Surroundings& world, uint64_t ms) { world.time.RunUntil(world.time.now_ms() + ms); }

}  // namespace

void CheckTakenOut(const Surroundings& world, Nodes& nodes) {
  size_t server = nodes.size() - 1;
  while (server > 0 && IsWantedByOthers(nodes, server)) --server;
  if (server == 0 && IsWantedByOthers(nodes, server)) return;
  Node& node = *nodes[server];
  cluster::Settings alone = node.settings();
  alone.routes.clear();
  alone.no_advertise = true;
  const uint64_t stale_ms = 4 * world.ping_ms;
  const char* how = "by a reload";
  switch (world.random.Below(3)) {
    case 0:
      node.Reload(alone);
      break;
    case 1:
      how = "and started again";
      node.Die(world.random.Below(2) == 0 ? Node::Death::kProcess : Node::Death::kMachine);
      Pass(world, world.random.Below(2) == 0 ? stale_ms : 10);
      alone.server_id += "again";
      node.Start(alone);
      break;
    default:
      how = "while it was cut off";
      Isolate(world, nodes.size(), server, true);
      Pass(world, world.random.Below(2) == 0 ? stale_ms : 10);
      node.Reload(alone);
      Pass(world, kAloneMs);
      Isolate(world, nodes.size(), server, false);
  }
  Pass(world, stale_ms + kMemoryMs);
  if (!node.ends().empty()) {
    return world.fail("server " + std::to_string(server) + " was taken out " + how + " and has " +
                      std::to_string(node.ends().size()) + " connections");
  }
  const std::unique_ptr<Node> gone = std::move(nodes[server]);
  nodes.erase(nodes.begin() + static_cast<std::ptrdiff_t>(server));
  if (const std::string wrong = WhatIsWrong(nodes, world.network); !wrong.empty()) {
    world.fail("without server " + std::to_string(server) + ": " + wrong);
  }
}

}  // namespace martlet::sim
