// A stream or consumer works as soon as its creation is confirmed, and stays until its deletion is.
#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "known_faults.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

void CreateAndUse(World& world, Chance& chance, NatsClient& client, const std::string& name,
                  int replicas) {
  const Time began = Now();
  const World::Stream stream = {name, world.PickStorage(chance)};
  client.Retry("$JS.API.STREAM.CREATE." + name, stream.Config(replicas));
  const std::string id = "Nats-Msg-Id: only\r\n";
  const bool may_be_early = known_faults::PublishMayOvertakeNewStream(world);
  const std::optional<Message> ack =
      client.Request(name, name, may_be_early ? NatsClient::Errors{503} : NatsClient::Errors{}, id);
  if (!ack || ack->Error() != 0) {
    client.Idle(kInterestTime);
    client.Retry(name, name, {}, id);
  }
  client.CreateConsumer(name, "c", R"("ack_policy":"explicit")");
  const std::vector<Message> batch = client.Fetch(name + ".c", 1, kTimeout);
  if (batch.empty() ? world.IsCalmSince(began) : batch[0].body != name)
    Fail("a new consumer delivers wrongly", name);
  if (!batch.empty()) client.Request(batch[0].reply, "+ACK");
}

void CheckExists(NatsClient& client, const std::string& name) {
  const Message info = client.Retry("$JS.API.STREAM.INFO." + name, "", {kStreamNotFound});
  if (info.Error() != 0) Fail("a stream is not found", client.Label() + " " + name);
  if (info.Number("state.messages") != 1 || info.Number("state.consumer_count") != 1)
    Fail("a stream has a wrong state", name + " " + JsonField(info.body, "state"));
}

void CheckGone(const World& world, NatsClient& client, const std::string& name) {
  const Message info = client.Retry("$JS.API.STREAM.INFO." + name, "", {kStreamNotFound});
  if (info.Error() == 0 && !known_faults::IsCreatedAgain(world, info))
    Fail("a deleted stream exists", client.Label() + " " + name);
}

}  // namespace

void RunLifeCycle(World& world, Chance& chance) {
  std::vector<std::string> kept;
  std::vector<std::string> deleted;
  for (int number = 1; world.is_running(); ++number) {
    const Time began = Now();
    const int replicas = world.PickReplicas(chance);
    const std::string name = absl::StrCat("R", replicas, "_", number);
    NatsClient client(world, chance, absl::StrCat("owner", number));
    CreateAndUse(world, chance, client, name, replicas);
    // A creation that has timed out may still be on its way.
    const bool was_prompt = Now() < began + kTimeout && client.connection().opened_at() == began;
    client.Think();
    CheckExists(client, name);
    if (!was_prompt || chance.OneIn(8)) {
      kept.push_back(name);
    } else {
      world.deleted_at = Now();
      const Message answer = client.Retry("$JS.API.STREAM.DELETE." + name, "", {kStreamNotFound});
      if (answer.Error() != 0 && world.IsCalmSince(began)) Fail("a stream is not found", name);
      if (world.IsCalmSince(began)) CheckGone(world, client, name);
      deleted.push_back(name);
    }
    client.Think();
  }
  NatsClient client(world, chance, "owner-check");
  for (const std::string& name : kept) CheckExists(client, name);
  for (const std::string& name : deleted) CheckGone(world, client, name);
}

}  // namespace martlet::simulator
