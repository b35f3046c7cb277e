// A hub's answer to the WebSocket request of a leaf node, and its frames.
//
// Input: one byte of cuts (fuzz::Cuts), one of wishes, then the stream. In that, each byte 0xff
// before the upgrade stands for the right value of Sec-WebSocket-Accept, as the key is random.
//
// Held to be true, whatever comes: the cuts change nothing; no byte passes before the upgrade; the
// terms have nothing that was not asked for.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "transport/websocket_dial_layer.h"

namespace martlet::transport {
namespace {

class Run final : public WebsocketDialHost {
 public:
  void Feed(std::string_view bytes) {
    if (layer_ == nullptr && !bytes.empty()) {
      Open(static_cast<uint8_t>(bytes.front()));
      bytes.remove_prefix(1);
    }
    while (!ended_ && !bytes.empty()) {
      const size_t count = layer_->is_open() ? bytes.npos : bytes.find('\xff');
      Decode(count == 0 ? accept_ : bytes.substr(0, count));
      bytes.remove_prefix(count == 0 ? 1 : bytes.substr(0, count).size());
    }
  }
  void OnUpgraded(const WebsocketTerms& terms) override {
    CHECK((wishes_.compression || !terms.compressed) && (wishes_.no_masking || terms.masks));
    transcript_ += "<open>";
  }
  const std::string& transcript() const { return transcript_; }

 private:
  void Open(uint8_t wishes) {
    wishes_ = {.compression = (wishes & 1U) != 0, .no_masking = (wishes & 2U) != 0};
    layer_ = std::make_unique<WebsocketDialLayer>(*base::ParseUrl("ws://hub:80"), wishes_, *this);
    layer_->Open([this](std::string_view request) {
      constexpr std::string_view kName = "Sec-WebSocket-Key: ";
      request.remove_prefix(request.find(kName) + kName.size());
      accept_ = AnswerToKey(request.substr(0, request.find('\r')));
    });
  }
  void Decode(std::string_view bytes) {
    const auto plain = [this](std::string_view text) {
      CHECK(layer_->is_open());
      transcript_ += text;
    };
    const auto end = layer_->Decode(bytes, plain, [](std::string_view) {});
    if (!end) return;
    ended_ = true;
    // The text can quote the status line, and with it the random value.
    transcript_ += layer_->is_open() ? end->error : "<refused>";
  }

  WebsocketDialLayer::Wishes wishes_;
  std::unique_ptr<WebsocketDialLayer> layer_;
  std::string accept_;
  std::string transcript_;
  bool ended_ = false;
};

}  // namespace
}  // namespace martlet::transport

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::CheckThatCutsChangeNothing<martlet::transport::Run>(data, size);
  return 0;
}
