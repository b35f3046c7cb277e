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
  // Whichever comes first meets servers that have not heard of the stream yet.
  const bool publishes_first = world.short_lived_streams % 2 == 1;
  const auto publish = [&] { client.Retry(name, name, {}, "Nats-Msg-Id: only\r\n"); };
  if (publishes_first) publish();
  client.CreateConsumer(name, "c", R"("ack_policy":"explicit")");
  if (!publishes_first) publish();
  const std::vector<Message> batch = client.Fetch(name + ".c", 1, kTimeout);
  if (batch.empty() ? world.IsCalmSince(began) : batch[0].body != name)
    Fail("a new consumer delivers wrongly", name);
  if (!batch.empty()) client.Request(batch[0].reply, "+ACK");
}

void CheckExists(const World& world, NatsClient& client, const std::string& name) {
  const Time began = Now();
  const Message info = client.Retry("$JS.API.STREAM.INFO." + name, "", {kStreamNotFound});
  if (info.Error() != 0) Fail("a stream is not found", client.Label() + " " + name);
  // Without a leader a replica says what it has.
  if (!JsonField(info.body, "cluster").empty() && JsonField(info.body, "cluster.leader").empty() &&
      !world.IsCalmSince(began))
    return;
  if (info.Number("state.messages") != 1 || info.Number("state.consumer_count") != 1)
    Fail("a stream has a wrong state", name + " " + JsonField(info.body, "state"));
}

void CheckGone(NatsClient& client, const std::string& name) {
  const Message info = client.Retry("$JS.API.STREAM.INFO." + name, "", {kStreamNotFound});
  if (info.Error() == 0) Fail("a deleted stream exists", client.Label() + " " + name);
}

// While the stream is being deleted.
void AskMeanwhile(World& world, Chance& chance, const std::string& name, const std::string& config,
                  int& asking) {
  NatsClient client(world, chance, "asker-" + name);
  for (int left = 3; left > 0; --left) {
    const std::string operation =
        chance.Pick({"STREAM.INFO.", "STREAM.PURGE.", "STREAM.UPDATE.", "CONSUMER.LIST."});
    client.Request(absl::StrCat("$JS.API.", operation, name),
                   operation == "STREAM.UPDATE." ? config : "", {kStreamNotFound});
  }
  --asking;
  client.Idle(2 * kSecond);  // for second answers
}

void OwnStreams(World& world, Chance& chance, int64_t owner) {
  std::vector<std::string> kept;
  std::vector<std::string> deleted;
  int asking = 0;
  Tasks others(chance);
  for (int64_t number = owner * 1000; world.is_running(); ++number) {
    const Time began = Now();
    const int replicas = world.PickReplicas(chance);
    const std::string name = absl::StrCat("R", replicas, "_", number);
    NatsClient client(world, chance, absl::StrCat("owner", number));
    const World::Stream stream = {name, world.PickStorage(chance)};
    // As an application that clears up after an earlier run.
    if (world.IsCalmSince(began) && chance.OneIn(4) &&
        !client.Request("$JS.API.STREAM.PURGE." + name, "", {kStreamNotFound}))
      continue;
    CreateAndUse(world, client, stream, replicas);
    ++world.short_lived_streams;
    // A creation that has timed out may still be on its way.
    const bool was_prompt = Now() < began + kTimeout && client.connection().opened_at() == began;
    client.Think();
    CheckExists(world, client, name);
    if (!was_prompt || chance.OneIn(8)) {
      kept.push_back(name);
    } else {
      if (chance.OneIn(2)) client.Retry("$JS.API.STREAM.UPDATE." + name, stream.Config(replicas));
      if (chance.OneIn(3)) {
        ++asking;
        others.Start([&, name, config = stream.Config(replicas)](Chance& own) {
          AskMeanwhile(world, own, name, config, asking);
        });
        if (chance.OneIn(2)) Sleep(chance.Spread(100 * kMicrosecond, 5 * kMillisecond));
      }
      const Message answer = client.Retry("$JS.API.STREAM.DELETE." + name, "", {kStreamNotFound});
      if (answer.Error() != 0 && world.IsCalmSince(began)) Fail("a stream is not found", name);
      if (world.IsCalmSince(began)) CheckGone(client, name);
      // Nothing that was answered for the old stream may reach a new one of that name.
      const bool returns = asking == 0 && world.IsCalmSince(began) && chance.OneIn(6);
      if (returns) CreateAndUse(world, client, stream, replicas);
      (returns ? kept : deleted).push_back(name);
    }
    client.Think();
  }
  others.JoinAll();
  NatsClient client(world, chance, absl::StrCat("owner-check", owner));
  for (const std::string& name : kept) CheckExists(world, client, name);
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
