// Takes the responses of NATS services to the response topics of MQTT requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "handover/fields.h"
#include "mqtt/headers.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class ClientSession;
class MqttAccount;

/// A service answers to a reply subject and knows no correlation data. So a request gets a reply
/// subject of this shard, and what arrives there is passed on with that data.
///
/// Thread: its shard's.
/// Bound:  kBytesMax, and kWaitMs for each request; then the oldest ones are forgotten.
class Responses {
 public:
  explicit Responses(MqttAccount& account) : account_(account) {}

  /// Returns the reply subject for a request. Empty: nothing may be sent to its response topic.
  std::string Await(const mqtt::Marks& request, const ClientSession& requester);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  static constexpr uint64_t kWaitMs = 120'000;
  static constexpr size_t kBytesMax = size_t{8} << 20;

  struct Request {
    std::string subject;
    std::optional<std::string> correlation;
    uint64_t only_for = 0;  // the requester, if it may not publish to that subject itself
    uint64_t until_ms = 0;

    size_t bytes() const { return 128 + subject.size() + (correlation ? correlation->size() : 0); }
  };

  std::string InboxPrefix() const;
  void Add(uint64_t key, Request&& request);
  void ForgetOld();
  void OnResponse(const BusMessage& message);

  MqttAccount& account_;
  absl::flat_hash_map<uint64_t, Request> requests_;  // by random keys, so that none can be guessed
  std::deque<uint64_t> keys_;                        // oldest first
  size_t bytes_ = 0;
  MqttBus::Inbox inbox_;
  base::Timer timer_ = base::Timer::Bind<&Responses::ForgetOld>(this);
};

}  // namespace martlet::session
