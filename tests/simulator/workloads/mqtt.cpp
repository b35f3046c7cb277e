// A persistent session that roams gets every confirmed message: first in order, and with QoS 2
// once.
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
    // A later message would show a consumer that it has lost one.
    const bool is_sparse = chance.OneIn(2);
    for (MqttClient sensor(world_, chance, "sensor"); world_.is_running();
         sensor.Idle(world_.ThinkTime(chance))) {
      sensor.Publish("sensors/a", std::to_string(confirmed_at_.size() + 1), qos_);
      confirmed_at_.push_back(Now());
      if (chance.OneIn(roaming_odds_)) sensor.Reconnect();
      while (is_sparse && world_.is_running() && !world_.is_busy())
        sensor.Idle(world_.ThinkTime(chance));
    }
    published_at_ = Now();
    devices.JoinAll();
  }

 private:
  // A known fault of docs/compatibility.md: a start forgets the id of a message that all have had.
  bool MayBeForgotten(uint64_t number, Time received_at) const {
    const Time confirmed_at = number <= confirmed_at_.size() ? confirmed_at_[number - 1] : Now();
    return std::ranges::any_of(world_.deployment.all, [&](const Node* node) {
      if (node->config.find("mqtt {") == std::string::npos) return false;
      return std::ranges::any_of(
          node->starts, [&](Time start) { return start > received_at && start < confirmed_at; });
    });
  }

  void Receive(Chance& chance, const std::string& id) {
    std::vector<Time> received_at;
    const auto progress = [&] {
      return absl::StrCat(id, " after ", received_at.size(), " with QoS ", qos_);
    };
    MqttClient device(world_, chance, id, [&](const std::string& payload) {
      const uint64_t number = ToNumber(payload);
      if (number > received_at.size() + 1) Fail("a device misses a message", progress());
      if (number > received_at.size()) return received_at.push_back(Now());
      if (qos_ == 2 && !MayBeForgotten(number, received_at.at(number - 1)))
        Fail("a device gets a message twice", payload + " to " + progress());
    });
    device.Subscribe("sensors/+", qos_);
    ++subscribed_;
    while (published_at_ == kNever || received_at.size() < confirmed_at_.size()) {
      // A delivery that is lost with its leader comes again after the ack wait.
      constexpr Time kAckWait = 30 * kSecond;
      if (Now() - kTimeout > published_at_ &&
          (world_.IsCalmSince(0) || world_.IsCalmSince(Now() - kAckWait)))
        Fail("a device gets no more", progress());
      const Connection& connection = device.connection();
      if (world_.IsSpared(connection.node()) && connection.opened_at() > world_.last_failure &&
          received_at.size() < confirmed_at_.size() &&
          Now() >
              std::max(confirmed_at_[received_at.size()], connection.opened_at()) + 3 * kTimeout)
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
  Time published_at_ = kNever;
};

}  // namespace

void RunMqtt(World& world, Chance& chance) { MqttWorkload(world, chance).Run(chance); }

}  // namespace martlet::simulator
