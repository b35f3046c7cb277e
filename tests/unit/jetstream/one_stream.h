// A fixture with the stream S on `s.*` and its consumer c, which delivers to `in`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {

class OneStream : public testing::Test {
 protected:
  World& world() { return world_; }
  store::SimulatedDisk& disk() { return disk_; }

  std::string Api(const std::string& verb, const std::string& body = "") {
    return world_.Ask("$JS.API." + verb, body);
  }
  void PutStream(const std::string& verb, const std::string& members = "") {
    ASSERT_THAT(Api("STREAM." + verb + ".S", R"({"name":"S","subjects":["s.*"])" + members + "}"),
                testing::HasSubstr("\"config\""));
  }
  std::string TryConsumer(const std::string& members, const std::string& name = "c") {
    const std::string config =
        R"({"durable_name":")" + name + R"(","ack_policy":"explicit")" + members + "}";
    return Api("CONSUMER.CREATE.S." + name, R"({"stream_name":"S","config":)" + config + "}");
  }
  void PutConsumer(const std::string& members = "") {
    ASSERT_THAT(TryConsumer(members), testing::HasSubstr("\"config\""));
  }
  std::string ConsumerInfo() { return Api("CONSUMER.INFO.S.c"); }
  uint64_t Stored(const std::string& stream = "S") {
    return world_.Find(stream)->log().state().messages;
  }
  // A message for each letter, on the subject of that letter. Its body is its sequence.
  void Fill(const std::string& letters, const std::string& header = "") {
    for (const char letter : letters) {
      world_.Ask(std::string("s.") + letter, std::to_string(++published_),
                 header.empty() ? "" : "NATS/1.0\r\n" + header + "\r\n\r\n");
    }
  }
  // The bodies that have come since the last call, after that much more time.
  std::string Delivered(int64_t after_ms = 0) {
    world_.Pass(after_ms * kMillisecondNs);
    std::string bodies;
    for (const World::Sent& one : world_.TakeSent("in")) {
      bodies += one.body;
      if (!one.reply.empty()) replies_.push_back(one.reply);
    }
    return bodies;
  }
  // The usual request stays open.
  std::string Pull(const std::string& request = "9") {
    world_.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", request, "in");
    return Delivered();
  }
  // Deliveries count from 1.
  const std::string& ReplyOf(size_t delivery) const { return replies_.at(delivery - 1); }
  std::string Ack(size_t delivery, const std::string& body = "+ACK") {
    return world_.Ask(ReplyOf(delivery), body);
  }
  template <class Change>
  void Reload(Change change) {
    Settings settings = world_.engine().settings();
    change(settings.options);
    world_.engine().SetSettings(settings);
  }
  void Restart() { world_.Start(); }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_};
  int published_ = 0;
  std::vector<std::string> replies_;
};

}  // namespace martlet::jetstream
