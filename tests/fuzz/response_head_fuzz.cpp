// A proxy's answer to CONNECT.
//
// Input: one byte of cuts (fuzz::Cuts), then the stream.
//
// Held to be true, whatever comes: the cuts change nothing; no byte passes before the tunnel is
// open; the text for the log is short and printable.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "transport/tunnel_layer.h"

namespace martlet::transport {
namespace {

class Run final : public TunnelHost {
 public:
  void Feed(std::string_view bytes) {
    if (ended_ || bytes.empty()) return;
    const auto plain = [this](std::string_view text) {
      CHECK(layer_.is_open());
      transcript_ += text;
    };
    const auto end = layer_.Decode(bytes, plain, [](std::string_view) { CHECK(false); });
    if (!end) return;
    CHECK(!layer_.is_open() && end->error.size() < 200);
    CHECK(std::ranges::all_of(end->error, [](char c) { return c >= ' ' && c <= '~'; }));
    ended_ = true;
    transcript_ += end->error;
  }
  void OnTunnel() override { transcript_ += "<open>"; }
  const std::string& transcript() const { return transcript_; }

 private:
  TunnelLayer layer_{"hub:7422", "user", "password", *this};
  std::string transcript_;
  bool ended_ = false;
};

}  // namespace
}  // namespace martlet::transport

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::CheckThatCutsChangeNothing<martlet::transport::Run>(data, size);
  return 0;
}
