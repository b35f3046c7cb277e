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

void CheckPage(World& world, Chance& chance, Node& node) {
  const std::string page =
      chance.Pick({"/varz", "/connz?subs=1", "/routez", "/gatewayz", "/leafz",
                   "/jsz?consumers=1&config=1&raft=1", "/raftz", "/metrics", "/diagz?streams=true",
                   "/diagz?acc=APP&stream=MODEL&consumer=c0", "/diagz?search=O"});
  const std::string text = HttpGet(world, node, page);
  const bool is_whole =
      page == "/metrics" ? absl::StrContains(text, "\nmartlet_") && text.ends_with('\n')
                         : text.starts_with('{') && text.find_last_not_of('\n') == text.rfind('}');
  if (!is_whole && world.faults == Faults::kNone) Fail("a page is missing", node.host.name + page);
}

// A server reports no error while nothing is wrong, and never says that all is well while a member
// is out.
void CheckDiagnoses(World& world, Node& node) {
  const Time failing_since = world.failing_since;
  const bool must_know = world.IsSpared(node) && Now() - 2 * kTimeout > failing_since;
  const std::string page = HttpGet(world, node, "/diagz");
  const std::string diagnoses = JsonField(page, "diagnoses");
  const bool has_error = absl::StrContains(diagnoses, R"("error")");
  if (has_error && world.faults == Faults::kNone)
    Fail("a diagnosis has no cause", node.host.name + " " + diagnoses);
  if (!must_know || world.failing_since != failing_since) return;
  if (!has_error && !absl::StrContains(diagnoses, R"("warning")"))
    Fail("an outage is not diagnosed", node.host.name + " " + diagnoses);
  if (world.deployment.home.size() <= 4 && JsonField(page, "can_stop") == "true")
    Fail("a server may stop although the quorum needs it", node.host.name);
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
        if (own.OneIn(3))
          own.OneIn(3) ? CheckDiagnoses(world, *node) : CheckPage(world, own, *node);
      }
    });
  }
  tasks.JoinAll();
}

}  // namespace martlet::simulator
