// An operator watches through every server. Each sees the one JetStream, and all of it.
#include <absl/strings/match.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

void CheckAccount(const World& world, NatsClient& client) {
  const std::optional<Message> info = client.Request("$JS.API.INFO", "");
  if (info && JsonField(info->body, "domain") != world.deployment.domain)
    Fail("another JetStream answers", client.Label());
}

void CheckNames(const World& world, NatsClient& client) {
  const std::vector<World::Stream> created = world.streams;
  const Time began = Now();
  const std::optional<Message> names = client.Request("$JS.API.STREAM.NAMES", "");
  // A region cannot know what has come to another one since they were cut apart.
  const bool may_lag = !world.deployment.regions.empty() && !world.IsCalmSince(began);
  for (const World::Stream& stream : created) {
    if (may_lag &&
        (!world.WasCalmAt(stream.created_at) || world.moved_streams.contains(stream.name)))
      continue;
    if (names && !absl::StrContains(names->body, '"' + stream.name + '"'))
      Fail("a stream is not listed", client.Label() + " " + stream.name);
  }
}

void CheckPage(World& world, Node& node, const char* page) {
  if (JsonField(HttpGet(world, node, page), "now").empty() && world.faults == Faults::kNone)
    Fail("a page is missing", node.host.name + page);
}

}  // namespace

void RunDashboard(World& world, Chance& chance) {
  Tasks tasks(chance);
  for (Node* const node : world.deployment.all) {
    if (node == world.without_clients) continue;
    tasks.Start([&, node](Chance& own) {
      for (NatsClient client(world, own, "dashboard-" + node->host.name, "app", node);
           world.is_running(); client.Idle(own.Between(0, kSecond))) {
        own.OneIn(2) ? CheckAccount(world, client) : CheckNames(world, client);
        if (own.OneIn(4))
          CheckPage(world, *node,
                    own.Pick({"/varz", "/connz?subs=1", "/routez", "/gatewayz", "/leafz",
                              "/jsz?consumers=1"}));
      }
    });
  }
  tasks.JoinAll();
}

}  // namespace martlet::simulator
