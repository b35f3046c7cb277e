// A will comes when its device has gone without a DISCONNECT, and only then.
#include <absl/strings/str_cat.h>

#include "clients/message.h"
#include "clients/mqtt_client.h"
#include "known_faults.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {

void RunWills(World& world, Chance& chance) {
  struct Beacon {
    Time began;
    Time vanished = kNever;
    bool has_will_come = false;
  };
  std::deque<Beacon> beacons;
  MqttClient observer(world, chance, "observer", [&](const std::string& payload) {
    Beacon& beacon = beacons.at(ToNumber(payload));
    beacon.has_will_come = true;
    if (beacon.vanished == kNever && world.IsCalmSince(beacon.began))
      Fail("a will without a reason", payload);
  });
  observer.Subscribe(kWillTopic, 1);
  Tasks tasks(chance);
  tasks.Start([&](Chance& own) {
    while (world.is_running()) {
      const std::string number = std::to_string(beacons.size());
      Beacon& beacon = beacons.emplace_back(Beacon{Now()});
      MqttClient device(world, own, "beacon" + number, {}, number);
      while (world.is_running() && !own.OneIn(3)) device.Idle(world.ThinkTime(own));
      if (own.OneIn(2)) {
        device.Disconnect();
      } else {
        beacon.vanished = Now();
      }
    }
  });
  while (Now() - kTimeout < world.ends_at) observer.Idle(kSecond);
  tasks.JoinAll();
  for (size_t at = 0; at < beacons.size(); ++at) {
    if (beacons[at].vanished != kNever && !beacons[at].has_will_come &&
        !known_faults::WillMayBeLost(world, beacons[at].vanished))
      Fail("a will is lost", absl::StrCat(at));
  }
}

}  // namespace martlet::simulator
