#include "companion/migrate/consumer_plan.h"

#include <algorithm>

namespace martlet::migrate {

bool IsCarriedOver(const ConsumerFacts& consumer) {
  constexpr uint64_t kOrderedThresholdNs = 300'000'000'000;  // what client libraries give them
  const JsonObject& config = consumer.config;
  if (config.IsTrue("direct") || config.IsTrue("sourcing")) return false;
  // A server's own, for retained MQTT messages. Older servers made it durable.
  if (consumer.name.starts_with("$MQTT_rmsgs_")) return false;
  return !config.Text("durable_name").empty() ||
         config.Count("inactive_threshold").value_or(0) > kOrderedThresholdNs;
}

bool HoldsForFollower(const ConsumerFacts& consumer) {
  return consumer.config.IsTrue("sourcing") && !consumer.config.IsTrue("direct");
}

uint64_t ResumeSequence(const ConsumerFacts& consumer, const StreamState& stream) {
  const uint64_t done = consumer.unacknowledged == 0 ? consumer.delivered
                                                     : std::min(consumer.floor, consumer.delivered);
  if (done > 0) return std::max(done + 1, consumer.config.Count("opt_start_seq").value_or(0));
  // These begin at a place that depends on when they are created.
  const std::string_view policy = consumer.config.Text("deliver_policy");
  if (policy != "new" && !policy.starts_with("last")) return 0;
  return consumer.unacknowledged + consumer.undelivered == 0 ? stream.last + 1 : 1;
}

bool HasSamePosition(const ConsumerFacts& source, const ConsumerFacts& target) {
  return source.deliveries == target.deliveries && source.unacknowledged == target.unacknowledged &&
         source.undelivered == target.undelivered;
}

std::string ConsumerRequest(const std::string& stream, const ConsumerFacts& consumer,
                            bool inherits_replicas) {
  JsonObject config = consumer.config;
  config.SetText("name", consumer.name);
  if (inherits_replicas) config.Erase("num_replicas");
  JsonObject request;
  request.SetText("stream_name", stream);
  request.SetJson("config", config.Write());
  return request.Write();
}

}  // namespace martlet::migrate
