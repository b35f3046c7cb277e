// Messages that the server makes: a counter has each increment once, and a schedule fires once.
#include <absl/strings/str_cat.h>
#include <absl/strings/substitute.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {

void RunCounter(World& world, Chance& chance) {
  CreateStream(world, chance,
               {"COUNT", absl::StrCat(R"("subjects":["count"],"allow_msg_counter":true,)",
                                      R"("duplicate_window":3600000000000,"max_msgs":3,)",
                                      world.PickStorage(chance))});
  Sleep(kInterestTime);
  NatsClient client(world, chance, "counter");
  for (int64_t sum = 0, id = 0; world.is_running(); client.Think()) {
    const int64_t step = chance.Between(-5, 20);
    sum += step;
    const Message ack = client.Retry(
        "count", "", {}, absl::Substitute("Nats-Msg-Id: $0\r\nNats-Incr: $1\r\n", ++id, step));
    if (JsonField(ack.body, "duplicate").empty() && JsonField(ack.body, "val") != absl::StrCat(sum))
      Fail("a counter is wrong", absl::StrCat(ack.body, " instead of ", sum));
  }
}

void RunSchedules(World& world, Chance& chance) {
  constexpr Time kDelayMax = 3 * kSecond;
  CreateStream(
      world, chance,
      {"LATER", absl::StrCat(R"("subjects":["later.>"],"allow_msg_schedules":true,)",
                             R"("duplicate_window":3600000000000,)", world.PickStorage(chance))});
  Sleep(kInterestTime);
  NatsClient client(world, chance, "scheduler");
  std::set<std::string> expected;
  for (; world.is_running(); client.Think()) {
    const std::string id = absl::StrCat(expected.size());
    const Time at = Now() + chance.Spread(kMillisecond, kDelayMax);
    client.Retry("later.plan." + id, id, {},
                 absl::Substitute("Nats-Msg-Id: $0\r\nNats-Schedule: @at $1\r\n"
                                  "Nats-Schedule-Target: later.done.$0\r\n",
                                  id, TimeOfDay(at)));
    expected.insert("later.done." + id);
  }
  client.Idle(kDelayMax + kSecond);
  for (const Message& message : ReadStream(world, chance, "LATER")) {
    if (expected.erase(message.subject) == 0)
      Fail("a schedule stays or fires twice", message.subject);
  }
  if (!expected.empty()) Fail("a schedule does not fire", *expected.begin());
}

}  // namespace martlet::simulator
