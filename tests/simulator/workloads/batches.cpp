// An atomic batch is stored whole and in one piece or not at all, and a confirmed one is stored.
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

struct Batch {
  int64_t size = 0;
  uint64_t confirmed_end = 0;  // its last sequence
  uint64_t stored_end = 0;
};

void SendBatch(NatsClient& client, Chance& chance, std::map<uint64_t, Batch>& batches) {
  const uint64_t id = batches.size();
  Batch& batch = batches[id] = {chance.Between(2, 8)};
  const auto body = [&](int64_t at) { return Padded(absl::StrCat(id, "/", at), chance); };
  const auto headers = [&](int64_t at) {
    return absl::StrCat("Nats-Batch-Id: ", id, "\r\nNats-Batch-Sequence: ", at, "\r\n");
  };
  if (!client.Request("BATCH", body(1), {}, headers(1))) return;
  const Time connected_at = client.connection().opened_at();
  for (int64_t at = 2; at < batch.size; ++at) {
    client.Publish("BATCH", body(at), {}, headers(at));
    client.Idle(chance.Spread(kMicrosecond, 20 * kMillisecond));
  }
  const uint64_t commit = client.StartRequest("BATCH", body(batch.size),
                                              headers(batch.size) + "Nats-Batch-Commit: 1\r\n");
  // A connection that has closed may have lost some of the messages.
  constexpr uint64_t kIncomplete = 10176;
  NatsClient::Errors expected;
  if (client.connection().opened_at() != connected_at) expected.insert(kIncomplete);
  const std::optional<Message> ack = client.FinishRequest(commit, expected);
  if (ack) batch.confirmed_end = ack->Number("seq");
}

void CheckBatches(const std::vector<Message>& stored, std::map<uint64_t, Batch>& batches) {
  for (auto next = stored.begin(); next != stored.end();) {
    const uint64_t id = ToNumber(next->body);
    Batch& batch = batches.at(id);
    if (batch.stored_end != 0) Fail("a batch is stored twice", next->Id());
    for (int64_t at = 1; at <= batch.size; ++at) {
      const std::string wanted = absl::StrCat(id, "/", at);
      if (next == stored.end() || next->Id() != wanted) Fail("a batch is torn", wanted);
      batch.stored_end = next++->StreamSequence();
    }
  }
  for (const auto& [id, batch] : batches) {
    if (batch.confirmed_end != 0 && batch.confirmed_end != batch.stored_end)
      Fail("a batch is lost", absl::StrCat(id));
  }
}

}  // namespace

void RunBatches(World& world, Chance& chance) {
  CreateStream(world, chance,
               {"BATCH", absl::StrCat(R"("allow_atomic":true,)", world.PickStorage(chance))});
  Sleep(kInterestTime);
  std::map<uint64_t, Batch> batches;
  Tasks tasks(chance);
  for (const char* const name : {"batcher1", "batcher2"}) {
    tasks.Start([&, name](Chance& own) {
      for (NatsClient client(world, own, name); world.is_running(); client.Think())
        SendBatch(client, own, batches);
    });
  }
  tasks.JoinAll();
  CheckBatches(ReadStream(world, chance, "BATCH"), batches);
}

}  // namespace martlet::simulator
