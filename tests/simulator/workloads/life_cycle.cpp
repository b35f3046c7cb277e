// A stream or consumer works as soon as its creation is confirmed, and stays until its deletion is.
#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

void CreateAndUse(World& world, NatsClient& client, const World::Stream& stream, int replicas) {
  const Time began = Now();
  const std::string& name = stream.name;
  client.Retry("$JS.API.STREAM.CREATE." + name, stream.Config(replicas));
  client.Retry(name, name, {}, "Nats-Msg-Id: only\r\n");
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

void CheckGone(NatsClient& client, const std::string& name) {
  const Message info = client.Retry("$JS.API.STREAM.INFO." + name, "", {kStreamNotFound});
  if (info.Error() == 0) Fail("a deleted stream exists", client.Label() + " " + name);
}

void OwnStreams(World& world, Chance& chance, int64_t owner) {
  std::vector<std::string> kept;
  std::vector<std::string> deleted;
  for (int64_t number = owner * 1000; world.is_running(); ++number) {
    const Time began = Now();
    const int replicas = world.PickReplicas(chance);
    const std::string name = absl::StrCat("R", replicas, "_", number);
    NatsClient client(world, chance, absl::StrCat("owner", number));
    const World::Stream stream = {name, world.PickStorage(chance)};
    CreateAndUse(world, client, stream, replicas);
    ++world.short_lived_streams;
    // A creation that has timed out may still be on its way.
    const bool was_prompt = Now() < began + kTimeout && client.connection().opened_at() == began;
    client.Think();
    CheckExists(client, name);
    if (!was_prompt || chance.OneIn(8)) {
      kept.push_back(name);
    } else {
      if (chance.OneIn(2)) client.Retry("$JS.API.STREAM.UPDATE." + name, stream.Config(replicas));
      const Message answer = client.Retry("$JS.API.STREAM.DELETE." + name, "", {kStreamNotFound});
      if (answer.Error() != 0 && world.IsCalmSince(began)) Fail("a stream is not found", name);
      if (world.IsCalmSince(began)) CheckGone(client, name);
      deleted.push_back(name);
    }
    client.Think();
  }
  NatsClient client(world, chance, absl::StrCat("owner-check", owner));
  for (const std::string& name : kept) CheckExists(client, name);
  for (const std::string& name : deleted) CheckGone(client, name);
}

}  // namespace

void RunLifeCycle(World& world, Chance& chance) {
  Tasks tasks(chance);
  for (int64_t left = chance.Pick({1, 1, 3}); left > 0; --left)
    tasks.Start([&, left](Chance& own) { OwnStreams(world, own, left); });
  tasks.JoinAll();
}

}  // namespace martlet::simulator
