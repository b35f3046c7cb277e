// A request to a queue group gets its own answer once, also from a new connection and another
// account.
#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

void Respond(World& world, Chance& chance, int64_t member, bool has_churn) {
  NatsClient client(world, chance, absl::StrCat("echo", member));
  const Time work = chance.Spread(10 * kMicrosecond, 10 * kMillisecond);
  client.Subscribe("echo echoes", [&](const Message& request) {
    Sleep(work);
    client.Publish(request.reply, request.body);
  });
  if (member > 1 && has_churn) ComeAndGo(world, chance, client);
  while (world.is_running()) client.Idle(kSecond);
  client.Idle(kInterestTime);
}

void Call(World& world, Chance& chance, const std::string& user, int64_t caller) {
  // Only the first request of a connection races with the subscription to its reply subject.
  const auto odds_of_leaving = chance.Pick<uint64_t>({1, 10});
  for (int number = 0; world.is_running(); ++number) {
    NatsClient client(world, chance, absl::StrCat(user, "-caller", caller, "-", number), user);
    do {
      const std::string body = Padded(std::to_string(Now()), chance);
      const std::optional<Message> answer = client.Request("echo", body);
      if (answer && answer->body != body) Fail("another's answer", client.Label());
      client.Think();
    } while (world.is_running() && !chance.OneIn(odds_of_leaving));
  }
}

}  // namespace

void RunService(World& world, Chance& chance) {
  const bool has_churn = chance.OneIn(2);
  // A leaf link does not take the request of an import back: see docs/clusters.md.
  const char* const other = has_churn && !world.deployment.leaves.empty() ? "app" : "importer";
  Tasks tasks(chance);
  for (int64_t left = chance.Between(1, 3); left > 0; --left)
    tasks.Start([&, left](Chance& own) { Respond(world, own, left, has_churn); });
  Sleep(kInterestTime);
  for (int64_t left = chance.Spread(2, 12); left > 0; --left)
    tasks.Start([&, left](Chance& own) { Call(world, own, left % 2 == 0 ? "app" : other, left); });
  tasks.JoinAll();
}

}  // namespace martlet::simulator
