#include "session/system/service.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "session/system/system_requests.h"
#include "world.h"

namespace martlet::session {
namespace {

// Answers with what it was sent.
class Echo final : public Service {
 public:
  using Service::Service;
  ~Echo() override { UnsubscribeAll(); }

  void Open(std::string_view subject) { Subscribe(subject::kGlobalAccount, subject); }
  void OnMessage(const Subscription&, const Message& message, const delivery::Source&) override {
    for (uint32_t i = 0; i < message.count; ++i) {
      std::string_view line = message.payload_line(i);
      line.remove_suffix(2);
      answers_.emplace_back(message.reply, line);
    }
    WantWork();
  }
  void Work() override {
    for (const auto& [reply, text] : std::exchange(answers_, {})) {
      Publish(subject::kGlobalAccount, reply, {}, {}, text);
    }
  }

 private:
  std::vector<std::pair<std::string, std::string>> answers_;
};

void Turn(World& world) {
  world.Settle();
  for (unsigned shard = 0; shard < world.shards(); ++shard) DoServiceWork(world.context(shard));
  world.Settle();
}

TEST(Service, TakesMessagesFromAllShardsAndAnswers) {
  World world(2);
  Echo echo(world.context(0));
  echo.Open("echo.*");
  for (const unsigned shard : {0, 1}) {
    Client& client = world.Connect(shard, "\"headers\":true,\"no_responders\":true");
    client.Feed("SUB in 1\r\n" + Pub("echo.x", "hi", "in") + Pub("echo.x", "ho", "in"));
    Turn(world);
    EXPECT_EQ(client.Take(), Msg("in", "1", "hi") + Msg("in", "1", "ho")) << shard;
  }
}

TEST(Service, IsGoneWithItsSubscriptions) {
  World world(1);
  { Echo(world.context(0)).Open("echo"); }
  Client& client = world.Connect(0, "\"headers\":true,\"no_responders\":true");
  client.Feed("SUB in 1\r\n" + Pub("echo", "hi", "in"));
  Turn(world);
  EXPECT_NE(client.Take().find("NATS/1.0 503"), std::string::npos);
}

}  // namespace
}  // namespace martlet::session
