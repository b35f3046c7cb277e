#include "transport/websocket_writer.h"

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

// What a client makes of it, with the sizes of its frames.
std::string Read(std::string_view wire, std::vector<size_t>& sizes) {
  std::string text;
  while (!wire.empty()) {
    const auto byte = [&](size_t i) { return static_cast<unsigned char>(wire[i]); };
    size_t bytes = byte(1);
    size_t header = 2;
    if (bytes >= 126) {
      header = bytes == 126 ? 4 : 10;
      bytes = 0;
      for (size_t i = 2; i < header; ++i) bytes = bytes << 8U | byte(i);
    }
    EXPECT_EQ(byte(0), 0x82);
    sizes.push_back(bytes);
    text += wire.substr(header, bytes);
    wire.remove_prefix(header + bytes);
  }
  return text;
}

TEST(WebsocketWriter, PartsBecomeFramesOfTheSizeThatTheClientWants) {
  std::vector<std::string> texts = {std::string(10, 'a'), std::string(5000, 'b'), "c",
                                    std::string(70'000, 'd')};
  std::vector<iovec> parts;
  std::string whole;
  for (std::string& text : texts) {
    parts.push_back({text.data(), text.size()});
    whole += text;
  }
  for (const size_t bytes_max : {size_t{0}, size_t{4096}, size_t{1}}) {
    std::string wire;
    WebsocketWriter({.frame_bytes_max = bytes_max})
        .WriteMessage(parts, [&](std::string_view piece) { wire += piece; });
    std::vector<size_t> sizes;
    EXPECT_EQ(Read(wire, sizes), whole);
    const size_t expected = bytes_max == 0 ? whole.size() : bytes_max;
    for (size_t i = 0; i + 1 < sizes.size(); ++i) EXPECT_EQ(sizes[i], expected);
  }
}

TEST(WebsocketWriter, LongReasonsAreCut) {
  std::string wire;
  WebsocketWriter({}).WriteClose(1011, std::string(200, 'x'),
                                 [&](std::string_view piece) { wire += piece; });
  ASSERT_EQ(wire.size(), 127u);
  EXPECT_TRUE(wire.ends_with("xxx..."));
}

}  // namespace
}  // namespace martlet::transport
