#include "workloads/workloads.h"

#include "clients/nats_client.h"

namespace martlet::simulator {

void CreateStream(World& world, Chance& chance, const World::Stream& stream) {
  NatsClient(world, chance, "create-" + stream.name)
      .Retry("$JS.API.STREAM.CREATE." + stream.name, stream.Config(world.PickReplicas(chance)));
  world.streams.emplace_back(stream).created_at = Now();
}

void ComeAndGo(const World& world, Chance& chance, NatsClient& client) {
  for (; world.is_running(); client.Reconnect()) {
    do client.Think();
    while (!chance.OneIn(4));
    client.Drain();
  }
}

std::vector<Message> ReadStream(World& world, Chance& chance, const std::string& name,
                                const std::string& consumer) {
  constexpr int64_t kBatch = 200;
  NatsClient client(world, chance, consumer + "-" + name);
  client.CreateConsumer(name, consumer, R"("ack_policy":"none")");
  const std::string path = name + "." + consumer;
  for (std::vector<Message> messages;;) {
    const std::vector<Message> batch = client.Fetch(path, kBatch, kSecond);
    if (batch.empty()) return messages;
    messages.insert(messages.end(), batch.begin(), batch.end());
  }
}

}  // namespace martlet::simulator
