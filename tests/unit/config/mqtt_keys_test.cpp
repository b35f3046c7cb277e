// The block mqtt: its values, its faults, and what a reload makes of a change.
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "config/config.h"
#include "config/plan.h"
#include "config/validate.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

ReadResult ReadMqttFile(const std::string& keys, const std::string& top = "jetstream: true") {
  FakeEnvironment environment(top + "\nmqtt { port: 1883\n" + keys + "}\n");
  absl::StatusOr<ReadResult> result = ReadConfig("main.conf", environment);
  EXPECT_TRUE(result.ok()) << result.status();
  return result.ok() ? *std::move(result) : ReadResult();
}
std::string MqttFault(const std::string& keys, const std::string& top = "jetstream: true") {
  const ReadResult read = ReadMqttFile(keys, top);
  return read.problems.lines() + MissingFeatures(read.config) + Validate(read.config);
}

TEST(MqttKeys, AliasesSetTheSameOptions) {
  using std::chrono::seconds;
  MqttOptions wanted = {.host = "127.0.0.1",
                        .port = 1883,
                        .user = "u",
                        .password = "p",
                        .auth_timeout = seconds(1),
                        .ack_wait = seconds(2),
                        .max_ack_pending = 65535,
                        .js_domain = "hub",
                        .stream_replicas = 3,
                        .consumer_memory_storage = true,
                        .consumer_inactive_threshold = seconds(4),
                        .js_api_timeout = seconds(5),
                        .reject_qos2_publish = true,
                        .downgrade_qos2_subscribe = true,
                        .max_session_expiry = seconds(6),
                        .max_keep_alive = seconds(7)};
  const std::string common = R"(js_domain: hub, stream_replicas: 3, consumer_memory_storage: true
      reject_qos2_publish: true, downgrade_qos2_subscribe: true, max_session_expiry: "6s"
      max_keep_alive: "7s", )";
  for (const char* keys : {
           R"(host: 127.0.0.1, authorization { user: u, password: p, timeout: 1 }, ack_wait: "2s"
              max_ack_pending: 65535, consumer_inactive_threshold: "4s", js_api_timeout: "5s")",
           R"(net: 127.0.0.1, authentication { user: u, password: p, timeout: 1 }, ackwait: "2s"
              max_inflight: 65535, consumer_auto_cleanup: "4s", api_timeout: "5s")"}) {
    EXPECT_EQ(MqttFault(common + keys), "");
    EXPECT_EQ(ReadMqttFile(common + keys).config.options.mqtt, wanted) << keys;
  }
}

TEST(MqttKeys, NegativeValuesThatTheReferenceIgnoresAreTheDefault) {
  const std::string keys = R"(stream_replicas: -1, consumer_inactive_threshold: "-1s")";
  EXPECT_EQ(MqttFault(keys), "");
  EXPECT_EQ(ReadMqttFile(keys).config.options.mqtt, MqttOptions{.port = 1883});
}

TEST(MqttKeys, RefusesValuesThatCannotTakeEffect) {
  const std::pair<const char*, const char*> cases[] = {
      {R"(ack_wait: "-1s")", "ack wait must be a positive value"},
      {R"(js_api_timeout: "-1s")", "JS API timeout must be a positive value"},
      {"max_ack_pending: 65536", "invalid value 65536, should in [0..65535] range"},
      {"stream_replicas: 6", "mqtt: stream_replicas must be between 0 and 5"},
      {R"(js_domain: "a b")", "mqtt: invalid domain name"},
      {R"(js_domain: "*")", "mqtt: invalid domain name"},
      {R"(max_session_expiry: "10ms")", "mqtt: max_session_expiry must be"},
      {R"(max_session_expiry: "-1s")", "mqtt: max_session_expiry must be"},
      {R"(max_keep_alive: "19h")", "mqtt: max_keep_alive must be"},
      {"authorization { password: p }", "mqtt: a password needs a user"},
      {"no_auth_user: u", "users/nkeys are not defined"}};
  for (const auto& [keys, fault] : cases) {
    EXPECT_NE(MqttFault(keys).find(fault), std::string::npos) << keys << ": " << MqttFault(keys);
  }
}

TEST(MqttKeys, NeedsJetStreamSomewhereAndANameInACluster) {
  EXPECT_EQ(MqttFault("", ""),
            "mqtt requires JetStream to be enabled if running in standalone mode");
  EXPECT_EQ(MqttFault("port: 0", ""), "");
  EXPECT_EQ(MqttFault("", "leafnodes { port: 1 }"), "");
  EXPECT_EQ(MqttFault("", R"(leafnodes { remotes: [{url: "nats://h:1"}] })"), "");
  EXPECT_EQ(MqttFault("", "cluster { port: 1 }"), "mqtt requires server name to be explicitly set");
  EXPECT_EQ(MqttFault("", "server_name: a, cluster { port: 1 }"), "");
}

TEST(MqttKeys, ItsOwnLoginExcludesAListOfUsers) {
  const std::string top = "jetstream: true, authorization { users: [{user: a, password: b}] }";
  EXPECT_EQ(MqttFault("authorization { user: u, password: p }", top),
            "mqtt authentication username not compatible with presence of users/nkeys");
  EXPECT_EQ(MqttFault("authorization { token: t }", top),
            "mqtt authentication token not compatible with presence of users/nkeys");
  EXPECT_EQ(MqttFault("no_auth_user: a", top), "");
}

Plan MqttPlan(const std::string& before, const std::string& after) {
  return Compare(ReadMqttFile(before).config.options, ReadMqttFile(after).config.options);
}

TEST(MqttKeys, AReloadNamesEachKeyThatItApplies) {
  const Plan plan = MqttPlan("", R"(ack_wait: "1m", max_pending: 7, max_keep_alive: "30s")");
  EXPECT_EQ(plan.Refusal(), "");
  std::vector<std::string> lines;
  for (const Change& change : plan.changes) lines.push_back(change.line);
  EXPECT_EQ(lines, (std::vector<std::string>{"Reloaded: MQTT ack_wait = 1m0s",
                                             "Reloaded: MQTT max_ack_pending = 7",
                                             "Reloaded: MQTT max_keep_alive = 30s"}));
}

TEST(MqttKeys, WritingTheDefaultsIsNoChange) {
  EXPECT_TRUE(MqttPlan("", R"(ack_wait: "30s", max_ack_pending: 1024, js_api_timeout: "5s")")
                  .changes.empty());
}

TEST(MqttKeys, ARefusedReloadShowsNoSecret) {
  const std::string refusal =
      MqttPlan("authorization { token: canary1 }", "authorization { token: canary2 }").Refusal();
  EXPECT_TRUE(refusal.starts_with("config reload not supported for MQTT: ")) << refusal;
  EXPECT_EQ(refusal.find("canary"), std::string::npos);
}

TEST(MqttKeys, AReloadChangesCertificatesAndPinsButNotTheirMapping) {
  const Options before = ReadMqttFile("").config.options;
  const auto is_refused = [&](void (*change)(Options&)) {
    Options after = before;
    after.mqtt.tls.enabled = true;
    change(after);
    return !Compare(before, after).Refusal().empty();
  };
  EXPECT_FALSE(is_refused([](Options& o) { o.mqtt.tls.certificates = {{"a.pem", "a.key"}}; }));
  EXPECT_FALSE(is_refused([](Options& o) { o.mqtt.tls.pinned_certs = {"00"}; }));
  EXPECT_TRUE(is_refused([](Options& o) { o.mqtt.tls.timeout *= 2; }));
  EXPECT_TRUE(is_refused([](Options& o) { o.access.certificate_types = {"MQTT"}; }));
}

}  // namespace
}  // namespace martlet::config
