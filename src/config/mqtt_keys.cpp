// The keys of the block mqtt.
#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"
#include "config/show.h"

namespace martlet::config {
namespace {

template <auto kMember>
void ReadMqttOption(const Entry& entry, Mqtt& out) {
  ReadInto(entry, out.options.*kMember);
}

// Errors and warnings name the key by `kField`, whichever alias the file uses.
template <auto kMember, const std::string_view& kField>
void ReadMqttDuration(const Entry& entry, Mqtt& out) {
  if (const auto duration = entry.Duration(kField)) out.options.*kMember = *duration;
}
constexpr std::string_view kAckWait = "ack_wait";
constexpr std::string_view kApiTimeout = "js_api_timeout";
constexpr std::string_view kInactive = "consumer_inactive_threshold";
constexpr std::string_view kSessionExpiry = "max_session_expiry";
constexpr std::string_view kKeepAlive = "max_keep_alive";

void ReadMqttMaxAckPending(const Entry& entry, Mqtt& out) {
  const int64_t* count = entry.Integer();
  if (count == nullptr) return;
  if (*count < 0 || *count > 0xFFFF) {
    return entry.Error("invalid value " + std::to_string(*count) + ", should in [0..65535] range");
  }
  out.options.max_ack_pending = static_cast<int>(*count);
}

template <auto kMember>
std::string ShowMqtt(const Options& options) {
  return show::Text(options.mqtt.*kMember);
}

// Writing a default into the file is no change.
template <class T>
std::string ShowOr(T value, T usual) {
  return show::Text(value == T() ? usual : value);
}
std::string ShowAckWait(const Options& options) {
  return ShowOr<nanoseconds>(options.mqtt.ack_wait, std::chrono::seconds(30));
}
std::string ShowMaxAckPending(const Options& options) {
  return ShowOr(options.mqtt.max_ack_pending, 1024);
}
std::string ShowApiTimeout(const Options& options) {
  return ShowOr<nanoseconds>(options.mqtt.js_api_timeout, std::chrono::seconds(5));
}

// clang-format off
constexpr Key<Mqtt> kMqttKeys[] = {
    {{"listen"}, "host:port or port", "", kRestart, &ReadListen<&Mqtt::listen>,
     "Address; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &ReadHost<&Mqtt::listen>, "Address",
     {681, "MQTT", &ShowMqtt<&MqttOptions::host>}},
    {{"port"}, "integer", "0", kRestart, &ReadPort<&Mqtt::listen>, "Port; -1: any free one",
     {681, "MQTT", &ShowMqtt<&MqttOptions::port>}},
    {{"tls"}, "map", "", kHot,
     [](const Entry& entry, Mqtt& out) {
       Tls tls;
       if (ReadTls(entry, true, tls)) out.tls = std::move(tls);
     },
     "TLS; a reload cannot change timeout or verify_and_map",
     {682, "MQTT", &ShowMqtt<&MqttOptions::tls>, ""}},
    {{"authorization", "authentication"}, "map", "", kRestart,
     [](const Entry& entry, Mqtt& out) { ReadSimpleAuthorization(entry, out.authorization); },
     "User, password, token and timeout for MQTT clients"},
    {{"no_auth_user"}, "string", "", kRestart, &ReadMqttOption<&MqttOptions::no_auth_user>,
     "User assigned to clients without credentials"},
    {{"ack_wait", "ackwait"}, "duration", "30s", kHot,
     &ReadMqttDuration<&MqttOptions::ack_wait, kAckWait>,
     "Time until an unacknowledged message is sent again; for new subscriptions",
     {683, "MQTT", &ShowAckWait, "MQTT ack_wait = %"}},
    {{"max_ack_pending", "max_pending", "max_inflight"}, "integer", "1024", kHot,
     &ReadMqttMaxAckPending, "Unacknowledged messages of a session, at most 65535",
     {684, "MQTT", &ShowMaxAckPending, "MQTT max_ack_pending = %"}},
    {{"js_domain"}, "string", "", kRestart, &ReadMqttOption<&MqttOptions::js_domain>,
     "JetStream domain of the streams; an account's default_js_domain wins"},
    {{"stream_replicas"}, "integer", "by the size of the cluster", kHot,
     &ReadMqttOption<&MqttOptions::stream_replicas>,
     "Replicas of the streams, when they are created",
     {685, "MQTT", &ShowMqtt<&MqttOptions::stream_replicas>, "MQTT stream_replicas = %"}},
    {{"consumer_replicas"}, "integer", "", kNoEffect,
     [](const Entry& entry, Mqtt&) {
       entry.WarnOfUse("consumer replicas setting ignored in this server version");
     },
     "Replicas of consumers; they follow their stream"},
    {{"consumer_memory_storage"}, "boolean", "false", kHot,
     &ReadMqttOption<&MqttOptions::consumer_memory_storage>,
     "Keep the state of new consumers in memory",
     {686, "MQTT", &ShowMqtt<&MqttOptions::consumer_memory_storage>,
      "MQTT consumer_memory_storage = %"}},
    {{"consumer_inactive_threshold", "consumer_auto_cleanup"}, "duration", "none", kHot,
     &ReadMqttDuration<&MqttOptions::consumer_inactive_threshold, kInactive>,
     "Time after which a new consumer is deleted if its client stays away",
     {687, "MQTT", &ShowMqtt<&MqttOptions::consumer_inactive_threshold>,
      "MQTT consumer_inactive_threshold = %"}},
    {{"js_api_timeout", "api_timeout"}, "duration", "5s", kRestart,
     &ReadMqttDuration<&MqttOptions::js_api_timeout, kApiTimeout>,
     "Time for each request to JetStream", {681, "MQTT", &ShowApiTimeout}},
    {{"reject_qos2_publish"}, "boolean", "false", kRestart,
     &ReadMqttOption<&MqttOptions::reject_qos2_publish>,
     "Disconnect clients that publish with QoS 2"},
    {{"downgrade_qos2_subscribe"}, "boolean", "false", kRestart,
     &ReadMqttOption<&MqttOptions::downgrade_qos2_subscribe>,
     "Grant QoS 1 to subscriptions that ask for QoS 2"},
    {{"max_session_expiry"}, "duration", "none", kHot,
     &ReadMqttDuration<&MqttOptions::max_session_expiry, kSessionExpiry>,
     "Longest time that a session outlives its connection (Martlet only)",
     {kLast, "MQTT", &ShowMqtt<&MqttOptions::max_session_expiry>, "MQTT max_session_expiry = %"}},
    {{"max_keep_alive"}, "duration", "none", kHot,
     &ReadMqttDuration<&MqttOptions::max_keep_alive, kKeepAlive>,
     "Longest keep alive for new MQTT 5 clients (Martlet only)",
     {kLast, "MQTT", &ShowMqtt<&MqttOptions::max_keep_alive>, "MQTT max_keep_alive = %"}},
};
// clang-format on

}  // namespace

std::span<const Key<Mqtt>> MqttKeys() { return kMqttKeys; }

void ReadMqtt(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) return entry.Error("Expected mqtt to be a map, got " + TypeOf(entry));
  const size_t needs = config.needs.size();
  ReadBlock<Mqtt>(kMqttKeys, *map, config.mqtt, entry.reading);
  if (config.mqtt.listen.port == 0) entry.BlockNeeds({}, false, needs);
}

MqttOptions MqttOf(const Config& config) {
  const Mqtt& from = config.mqtt;
  MqttOptions options = from.options;
  if (!from.listen.host.empty()) options.host = from.listen.host;
  options.port = static_cast<int>(from.listen.port);
  options.tls = TlsOf(from.tls);
  options.user = from.authorization.user;
  options.password = from.authorization.password;
  options.token = from.authorization.token;
  options.auth_timeout = DurationOf(from.authorization.timeout_seconds);
  // The reference takes negative values for the default.
  options.stream_replicas = std::max(options.stream_replicas, 0);
  options.consumer_inactive_threshold =
      std::max(options.consumer_inactive_threshold, nanoseconds(0));
  return options;
}

}  // namespace martlet::config
