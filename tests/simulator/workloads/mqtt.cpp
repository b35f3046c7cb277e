// A persistent session that roams gets every confirmed message: first in order, and with QoS 2
// once.
#include <absl/strings/str_cat.h>

#include "clients/message.h"
#include "clients/mqtt_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {

void RunMqtt(World& world, Chance& chance) {
  const unsigned qos = chance.Pick({1U, 2U});
  const auto roaming_odds = chance.Pick<uint64_t>({10, 100, UINT64_MAX});
  uint64_t published = 0;
  uint64_t received = 0;
  Time published_at = kNever;
  std::vector<Time> confirmed_at;
  MqttClient device(world, chance, "device", [&](const std::string& payload) {
    const uint64_t number = ToNumber(payload);
    const std::string what = absl::StrCat(number, " after ", received, " with QoS ", qos);
    if (number > received + 1) Fail("a device misses a message", what);
    if (number <= received && qos == 2) Fail("a device gets a message twice", what);
    received = std::max(received, number);
  });
  device.Subscribe("sensors/+", qos);
  Tasks tasks(chance);
  tasks.Start([&](Chance& own) {
    for (MqttClient sensor(world, own, "sensor"); world.is_running();
         sensor.Idle(world.ThinkTime(own))) {
      sensor.Publish("sensors/a", std::to_string(++published), qos);
      confirmed_at.push_back(Now());
      if (own.OneIn(roaming_odds)) sensor.Reconnect();
    }
    published_at = Now();
  });
  while (published_at == kNever || received < published) {
    if (Now() - kTimeout > published_at)
      Fail("a device gets no more", absl::StrCat(received, " of ", published, " with QoS ", qos));
    const Connection& connection = device.connection();
    if (world.IsSpared(connection.node()) && received < confirmed_at.size() &&
        Now() > std::max(confirmed_at[received], connection.opened_at()) + 3 * kTimeout)
      Fail("a device waits", absl::StrCat(device.Label(), " after ", received));
    device.Idle(world.ThinkTime(chance));
    if (world.is_running() && chance.OneIn(roaming_odds)) device.Reconnect();
  }
  tasks.JoinAll();
}

}  // namespace martlet::simulator
