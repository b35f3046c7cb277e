// A will comes when its device has gone without a DISCONNECT, and only then.
#include <absl/strings/str_cat.h>

#include "clients/message.h"
#include "clients/mqtt_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {

namespace {

// A sender may die with its claim to a will, which then has to run out.
constexpr Time kLatestWill = 25 * kSecond;
constexpr Time kWillOfDeadServer = 20 * kSecond;

struct Beacon {
  Time began;
  const Node* node = nullptr;  // null: it does not have its first connection
  Time vanished = kNever;
  bool has_will_come = false;
};

// One that `stays` does so to the end, or vanishes in the outage of its server.
void RunBeacon(World& world, Chance& chance, std::deque<Beacon>& beacons, bool stays) {
  const std::string number = std::to_string(beacons.size());
  Beacon& beacon = beacons.emplace_back(Beacon{Now()});
  MqttClient device(world, chance, "beacon" + number, {}, number);
  const auto note_connection = [&] {
    beacon.node =
        device.connection().opened_at() == beacon.began ? &device.connection().node() : nullptr;
  };
  for (note_connection(); world.is_running() && (stays || !chance.OneIn(3)); note_connection()) {
    if (stays && world.failure == Failure::kOutage && beacon.node == world.victim &&
        world.first_failure != kNever) {
      beacon.vanished = world.first_failure;
      return;
    }
    device.Idle(world.ThinkTime(chance));
  }
  if (chance.OneIn(2)) {
    device.Disconnect();
  } else {
    beacon.vanished = Now();
  }
  beacon.node = nullptr;
}

}  // namespace

void RunWills(World& world, Chance& chance) {
  std::deque<Beacon> beacons;
  MqttClient observer(world, chance, "observer", [&](const std::string& payload) {
    Beacon& beacon = beacons.at(ToNumber(payload));
    if (std::exchange(beacon.has_will_come, true) && world.IsCalmSince(beacon.began))
      Fail("a will comes twice", payload);
    const bool is_heard = beacon.node != nullptr &&
                          (world.IsSpared(*beacon.node) || world.failure == Failure::kCutLink);
    if (beacon.vanished == kNever && (is_heard || world.IsCalmSince(beacon.began)))
      Fail("a will without a reason", payload);
  });
  observer.Subscribe(kWillTopic, 1);
  Tasks tasks(chance);
  for (int left = 3; left > 0; --left)
    tasks.Start([&](Chance& own) { RunBeacon(world, own, beacons, true); });
  tasks.Start([&](Chance& own) {
    while (world.is_running()) RunBeacon(world, own, beacons, false);
  });
  const auto is_due = [](const Beacon& one) {
    return one.vanished != kNever && !one.has_will_come;
  };
  for (; Now() - kTimeout < world.ends_at || std::ranges::any_of(beacons, is_due);
       observer.Idle(kSecond)) {
    for (size_t at = 0; at < beacons.size(); ++at) {
      const Beacon& one = beacons[at];
      if (!is_due(one)) continue;
      if (Now() - (world.WasCalmAt(one.vanished) ? kTimeout : kLatestWill) > world.ends_at)
        Fail("a will is lost", absl::StrCat(at));
      if (one.node != nullptr && world.IsSpared(observer.connection().node()) &&
          Now() - kTimeout > observer.connection().opened_at() &&
          Now() - kWillOfDeadServer > world.failing_since)
        Fail("a will is late", absl::StrCat(at));
    }
  }
  tasks.JoinAll();
}

}  // namespace martlet::simulator
