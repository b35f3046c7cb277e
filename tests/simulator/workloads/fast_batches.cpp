// A fast batch is stored from its beginning, in order, and as far as its last answer says.
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

struct FastBatch {
  uint64_t confirmed = 0;
  uint64_t stored = 0;
};

void SendFastBatch(const World& world, NatsClient& client, Chance& chance,
                   std::map<uint64_t, FastBatch>& batches) {
  constexpr int kStart = 0;
  constexpr int kAppend = 1;
  constexpr int kCommit = 2;
  const Time began = Now();
  const uint64_t id = batches.size();
  FastBatch& batch = batches[id];
  const std::string inbox = absl::StrCat("_INBOX.fast.", id, ".", chance.Between(1, 8), ".fail.");
  const auto size = static_cast<uint64_t>(chance.Spread(2, 20));
  bool has_begun = false;
  bool has_ended = false;
  const uint64_t subscription = client.Subscribe(inbox + ">", [&](const Message& answer) {
    Trace(client.Label(), answer.subject + ": " + answer.Describe());
    const std::string type = JsonField(answer.body, "type");
    has_begun = true;
    has_ended |= type.empty();
    if (type.empty() && answer.Error() == 0) batch.confirmed = answer.Number("count");
  });
  for (uint64_t at = 1; at <= size && !has_ended; ++at) {
    const int operation = at == 1 ? kStart : at == size ? kCommit : kAppend;
    client.Publish("FAST", Padded(absl::StrCat(id, "/", at), chance),
                   absl::StrCat(inbox, at, ".", operation, ".$FI"));
    if (!client.Await(kTimeout, [&] { return has_begun; })) break;
    client.Idle(chance.Spread(kMicrosecond, 10 * kMillisecond));
  }
  client.Await(kTimeout, [&] { return has_ended; });
  if (batch.confirmed != size && world.IsCalmSince(began))
    Fail("a fast batch breaks off", absl::StrCat(id, " after ", batch.confirmed, " of ", size));
  client.Unsubscribe(subscription);
}

}  // namespace

void RunFastBatches(World& world, Chance& chance) {
  CreateStream(world, chance,
               {"FAST", absl::StrCat(R"("allow_batched":true,)", world.PickStorage(chance))});
  Sleep(kInterestTime);
  std::map<uint64_t, FastBatch> batches;
  for (NatsClient client(world, chance, "fast"); world.is_running(); client.Think())
    SendFastBatch(world, client, chance, batches);
  for (const Message& message : ReadStream(world, chance, "FAST")) {
    const uint64_t id = ToNumber(message.body);
    if (message.Id() != absl::StrCat(id, "/", ++batches.at(id).stored))
      Fail("a fast batch has a gap or a repeat", message.Id());
  }
  for (const auto& [id, batch] : batches) {
    if (batch.stored < batch.confirmed) Fail("a fast batch is lost", absl::StrCat(id));
  }
}

}  // namespace martlet::simulator
