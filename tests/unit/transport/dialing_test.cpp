// The layers of a connection that this server opens, on top of each other.
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "transport/layer_stack.h"
#include "transport/tunnel_layer.h"
#include "transport/websocket_dial_layer.h"

namespace martlet::transport {
namespace {

class DialingTest : public testing::Test, public TunnelHost, public WebsocketDialHost {
 protected:
  void OnTunnel() override { Upgrade({}); }
  void OnUpgraded(const WebsocketTerms& terms) override { terms_ = terms; }

  void Push(std::unique_ptr<Layer> layer) {
    stack_.Push(std::move(layer), [this](std::string_view bytes) { wire_ += bytes; });
  }
  void Upgrade(const WebsocketDialLayer::Wishes& wishes) {
    const base::Url url = *base::ParseUrl("ws://u:p@hub:80/a%20b/");
    Push(std::make_unique<WebsocketDialLayer>(url, wishes, *this));
  }
  /// The head that accepts the request in `wire_`.
  std::string Acceptance(const std::string& headers = {}) {
    constexpr std::string_view kName = "Sec-WebSocket-Key: ";
    const std::string key = std::exchange(wire_, {});
    return "HTTP/1.1 101 OK\r\nupgrade: WebSocket\r\nConnection: keep-alive, Upgrade\r\n" +
           headers +
           "Sec-WebSocket-Accept: " + AnswerToKey(key.substr(key.find(kName) + kName.size(), 24)) +
           "\r\n\r\n";
  }
  std::optional<Layer::End> Decode(std::string_view bytes) {
    return stack_.Decode(
        bytes, [this](std::string_view plain) { plain_ += plain; },
        [this](std::string_view wire) { wire_ += wire; });
  }

  LayerStack stack_;
  std::optional<WebsocketTerms> terms_;
  std::string plain_;
  std::string wire_;
};

TEST_F(DialingTest, EachLayerBeginsWhenTheOneBeforeIsOpen) {
  Push(std::make_unique<TunnelLayer>("hub:80", "", "", *this));
  EXPECT_TRUE(wire_.starts_with("CONNECT hub:80 HTTP/1.1\r\nHost: hub:80\r\n"));
  EXPECT_EQ(std::exchange(wire_, {}).find("Authorization"), std::string::npos);
  EXPECT_FALSE(Decode("HTTP/1.1 200 OK\r\n\r"));
  EXPECT_EQ(wire_, "");
  EXPECT_FALSE(Decode("\n"));
  EXPECT_TRUE(wire_.starts_with("GET /a%20b/leafnode HTTP/1.1\r\nHost: hub:80\r\n"));
  EXPECT_FALSE(stack_.is_open() || stack_.is_transparent());
  EXPECT_FALSE(Decode(Acceptance() + "\x82\x04INFO"));
  EXPECT_TRUE(stack_.is_open());
  EXPECT_EQ(plain_, "INFO");
}

TEST_F(DialingTest, FramesAreMaskedUnlessTheHubWaivesThat) {
  Upgrade({.compression = true, .no_masking = true});
  EXPECT_FALSE(Decode(Acceptance()));
  ASSERT_TRUE(terms_ && terms_->masks && !terms_->compressed);
  std::string first = "abcde";
  std::string second(20'001, 'x');
  const iovec parts[] = {{first.data(), first.size()}, {second.data(), second.size()}};
  stack_.Encode(parts, [this](std::string_view bytes) { wire_ += bytes; });
  EXPECT_FALSE(Decode("\x89\x02hi"));

  std::string read;
  const auto append = [&](std::string_view bytes) { read += bytes; };
  const auto control = [&](WebsocketOpcode, std::string_view bytes) { append(bytes); };
  EXPECT_FALSE(WebsocketReader({}, 100).Read(wire_, append, control));
  EXPECT_EQ(read, first + second + "hi");
}

TEST_F(DialingTest, AnAnswerToAnotherKeyIsRefused) {
  Upgrade({});
  wire_ = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==";
  EXPECT_TRUE(Decode(Acceptance() + "\x82\x04INFO"));
  EXPECT_EQ(plain_, "");
}

TEST_F(DialingTest, CompressionThatKeepsItsContextIsRefused) {
  Upgrade({.compression = true});
  const auto end = Decode(Acceptance("Sec-WebSocket-Extensions: permessage-deflate\r\n"));
  ASSERT_TRUE(end);
  EXPECT_EQ(end->error, "compression negotiation error");
}

TEST(WebsocketFrames, S2WrapsTheFramesAndIsBoundedForStrangers) {
  s2::Writer writer;
  WebsocketFrames sender({}, 100);
  sender.Compress(s2::Level::kFast, writer);
  std::string message(size_t{1} << 20, 'x');
  const iovec part = {message.data(), message.size()};
  std::string wire;
  sender.Encode({&part, 1}, [&](std::string_view bytes) { wire += bytes; });
  EXPECT_TRUE(wire.starts_with('\xff'));

  for (const bool is_trusted : {true, false}) {
    WebsocketFrames receiver({.masked = false}, 100);
    receiver.Compress(s2::Level::kFast, writer);
    if (is_trusted) receiver.Trust();
    std::string read;
    const auto end = receiver.Decode(
        wire, [&](std::string_view bytes) { read += bytes; }, [](std::string_view) {});
    EXPECT_EQ(end.has_value(), !is_trusted);
    EXPECT_EQ(read == message, is_trusted);
  }
}

}  // namespace
}  // namespace martlet::transport
