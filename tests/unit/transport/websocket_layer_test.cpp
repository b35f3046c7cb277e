#include "transport/websocket_layer.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

constexpr std::string_view kRequest =
    "GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";
constexpr std::string_view kPing("\x89\x82\0\0\0\0hi", 8);

class WebsocketLayerTest : public testing::Test, public WebsocketHost {
 protected:
  const WebsocketRules& rules() const override { return rules_; }
  int64_t unix_seconds() const override { return 0; }
  void OnOpen(proto::WebsocketClient client) override { client_ = std::move(client); }
  void OnRefused(std::string_view why) override { refusals_.emplace_back(why); }
  bool OnLeafNode() override { return false; }
  void OnCookiesIgnored(std::string_view) override {}
  void OnMqtt() override { is_mqtt_ = true; }

  std::optional<Layer::End> Decode(std::string_view bytes) {
    return layer_.Decode(
        bytes, [this](std::string_view plain) { plain_ += plain; },
        [this](std::string_view wire) { wire_ += wire; });
  }
  std::string TakeWire() { return std::exchange(wire_, {}); }

  WebsocketRules rules_;
  WebsocketLayer layer_{*this, 1000};
  std::optional<proto::WebsocketClient> client_;
  std::vector<std::string> refusals_;
  std::string plain_;
  std::string wire_;
  bool is_mqtt_ = false;
};

TEST_F(WebsocketLayerTest, ARefusedClientMayTryAgain) {
  EXPECT_FALSE(Decode("GET / HTTP/1.1\r\nHost: h\r\n\r\n"));
  EXPECT_TRUE(TakeWire().starts_with("HTTP/1.1 400 Bad Request\r\n"));
  ASSERT_EQ(refusals_.size(), 1u);
  EXPECT_FALSE(layer_.is_open());

  // The request may come in pieces.
  EXPECT_FALSE(Decode(kRequest.substr(0, 30)));
  EXPECT_EQ(TakeWire(), "");
  EXPECT_FALSE(Decode(kRequest.substr(30)));
  EXPECT_TRUE(TakeWire().starts_with("HTTP/1.1 101 "));
  EXPECT_TRUE(layer_.is_open() && client_);
}

TEST_F(WebsocketLayerTest, ThePathOfMqttIsServedOnlyWhereTheRulesSaySo) {
  const std::string request = std::string(kRequest).replace(4, 1, "/a/mqtt");
  Decode(request);
  EXPECT_TRUE(TakeWire().starts_with("HTTP/1.1 404 "));
  EXPECT_FALSE(is_mqtt_);
  rules_.serves_mqtt = true;
  Decode(request);
  EXPECT_TRUE(TakeWire().ends_with("Sec-Websocket-Protocol: mqtt\r\n\r\n"));
  EXPECT_TRUE(is_mqtt_ && client_);
}

TEST_F(WebsocketLayerTest, AClientOfMqtt31GetsTheSubprotocolThatItOffers) {
  rules_.serves_mqtt = true;
  std::string request = std::string(kRequest).replace(4, 1, "/mqtt");
  Decode(request.insert(request.size() - 2, "Sec-WebSocket-Protocol: mqttv3.1\r\n"));
  EXPECT_TRUE(TakeWire().ends_with("Sec-Websocket-Protocol: mqttv3.1\r\n\r\n"));
}

TEST_F(WebsocketLayerTest, AnswersPingsBetweenMessages) {
  Decode(kRequest);
  TakeWire();
  EXPECT_FALSE(Decode(std::string("\x82\x86\0\0\0\0PING\r\n", 12) + std::string(kPing)));
  EXPECT_EQ(plain_, "PING\r\n");
  EXPECT_EQ(TakeWire(), "\x8a\x02hi");
}

TEST_F(WebsocketLayerTest, SaysNothingAfterItsCloseFrame) {
  Decode(kRequest);
  TakeWire();
  const std::string_view close("\x88\x82\0\0\0\0\x03\xe9", 8);
  const auto end = Decode(std::string(close) + std::string(kPing));
  ASSERT_TRUE(end);
  EXPECT_EQ(end->reason, proto::CloseReason::kClientClosed);
  EXPECT_EQ(TakeWire(), "\x88\x02\x03\xe9");
  layer_.Close(proto::CloseReason::kClientClosed, [this](std::string_view wire) { wire_ += wire; });
  EXPECT_EQ(TakeWire(), "");
}

}  // namespace
}  // namespace martlet::transport
