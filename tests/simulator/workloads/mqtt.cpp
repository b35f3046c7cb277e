// A persistent session that roams gets every confirmed message: first in order, and with QoS 2
// once. A new one gets the last retained message.
#include <absl/strings/str_cat.h>

#include "clients/message.h"
#include "clients/mqtt_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class MqttWorkload {
 public:
  MqttWorkload(World& world, Chance& chance)
      : world_(world),
        qos_(chance.Pick({1U, 2U})),
        roaming_odds_(chance.Pick<uint64_t>({10, 100, UINT64_MAX})) {}

  void Run(Chance& chance) {
    Tasks devices(chance);
    const int64_t count = chance.Between(1, 4);
    for (int64_t number = 0; number < count; ++number)
      devices.Start([=, this](Chance& own) { Receive(own, absl::StrCat("device", number)); });
    while (subscribed_ < count) Sleep(10 * kMillisecond);
    const bool retains = chance.OneIn(2);
    // A later message would show a consumer that it has lost one.
    const bool is_sparse = chance.OneIn(2);
    for (MqttClient sensor(world_, chance, "sensor"); world_.is_running();
         sensor.Idle(world_.ThinkTime(chance))) {
      const Time began = Now();
      sensor.Publish("sensors/a", std::to_string(confirmed_at_.size() + 1), qos_, retains);
      confirmed_at_.push_back(Now());
      if (sensor.connection().opened_at() > began) repeated_.insert(confirmed_at_.size());
      if (chance.OneIn(roaming_odds_)) sensor.Reconnect();
      while (is_sparse && world_.is_running() && !world_.is_busy())
        sensor.Idle(world_.ThinkTime(chance));
    }
    published_at_ = Now();
    devices.JoinAll();
    if (retains) CheckRetained(chance);
  }

 private:
  void CheckRetained(Chance& chance) {
    uint64_t retained = 0;
    MqttClient device(world_, chance, "latecomer",
                      [&](const std::string& payload) { retained = ToNumber(payload); });
    device.Subscribe("sensors/+", qos_);
    device.Idle(kTimeout);
    // A known fault of docs/mqtt.md: the server of an earlier connection may store its copy late.
    if (retained != confirmed_at_.size() && !repeated_.contains(retained))
      Fail("a retained message is wrong", absl::StrCat(retained, " after ", confirmed_at_.size()));
  }

  void Receive(Chance& chance, const std::string& id) {
    uint64_t received = 0;
    const auto progress = [&] { return absl::StrCat(id, " after ", received, " with QoS ", qos_); };
    MqttClient device(world_, chance, id, [&](const std::string& payload) {
      const uint64_t number = ToNumber(payload);
      if (number > received + 1) Fail("a device misses a message", progress());
      if (qos_ == 2 && number <= received)
        Fail("a device gets a message twice", payload + " to " + progress());
      received = std::max(received, number);
    });
    device.Subscribe("sensors/+", qos_);
    ++subscribed_;
    while (published_at_ == kNever || received < confirmed_at_.size()) {
      // A delivery that is lost with its leader comes again after the ack wait.
      constexpr Time kAckWait = 30 * kSecond;
      if (Now() - kTimeout > published_at_ &&
          (world_.IsCalmSince(0) || world_.IsCalmSince(Now() - kAckWait)))
        Fail("a device gets no more", progress());
      const Connection& connection = device.connection();
      if (world_.IsSpared(connection.node()) && connection.opened_at() > world_.last_failure &&
          received < confirmed_at_.size() &&
          Now() > std::max(confirmed_at_[received], connection.opened_at()) + 3 * kTimeout)
        Fail("a device waits", progress());
      device.Idle(world_.ThinkTime(chance));
      if (world_.is_running() && chance.OneIn(roaming_odds_)) device.Reconnect();
    }
  }

  World& world_;
  const unsigned qos_;
  const uint64_t roaming_odds_;
  int64_t subscribed_ = 0;
  std::vector<Time> confirmed_at_;
  std::set<uint64_t> repeated_;
  Time published_at_ = kNever;
};

}  // namespace

void RunMqtt(World& world, Chance& chance) { MqttWorkload(world, chance).Run(chance); }

}  // namespace martlet::simulator
