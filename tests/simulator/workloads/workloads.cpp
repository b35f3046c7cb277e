#include "workloads/workloads.h"

#include <absl/time/time.h>

#include "clients/nats_client.h"
#include "model/consumer_model.h"
#include "os/trace.h"

namespace martlet::simulator {

void CreateStream(World& world, Chance& chance, const World::Stream& stream, int replicas) {
  if (replicas == 0) replicas = world.PickReplicas(chance);
  NatsClient(world, chance, "create-" + stream.name)
      .Retry("$JS.API.STREAM.CREATE." + stream.name, stream.Config(replicas));
  world.streams.emplace_back(stream).created_at = Now();
}

std::string TimeOfDay(Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", absl::FromUnixNanos(kEpoch + time),
                          absl::UTCTimeZone());
}

void FailIfBroken(const char* rule, const ConsumerModel& consumer, uint64_t sequence) {
  if (rule != nullptr) Fail(rule, consumer.settings().name + " at " + std::to_string(sequence));
}

bool IsDrained(NatsClient& client, const std::string& consumer, Time deadline) {
  const Message info = client.Retry("$JS.API.CONSUMER.INFO." + consumer, "");
  const uint64_t open = info.Number("num_pending") + info.Number("num_ack_pending");
  if (open > 0 && Now() > deadline) Fail("a consumer is stuck", info.body);
  return open == 0;
}

void ComeAndGo(const World& world, Chance& chance, NatsClient& client) {
  for (; world.is_running(); client.Reconnect()) {
    do client.Think();
    while (!chance.OneIn(4));
    client.Drain();
  }
}

std::vector<Message> ReadStream(World& world, Chance& chance, const std::string& name,
                                const std::string& consumer, const std::string& fields) {
  constexpr int64_t kBatch = 200;
  NatsClient client(world, chance, consumer + "-" + name);
  client.CreateConsumer(name, consumer, R"("ack_policy":"none")" + fields);
  const std::string path = name + "." + consumer;
  for (std::vector<Message> messages;;) {
    const std::vector<Message> batch = client.Fetch(path, kBatch, kSecond);
    if (batch.empty()) return messages;
    messages.insert(messages.end(), batch.begin(), batch.end());
  }
}

}  // namespace martlet::simulator
