#include "delivery/s2_output.h"

#include <array>
#include <span>
#include <string_view>

namespace martlet::delivery {

void S2Output::Flush(s2::Writer& writer, Outbound& socket) {
  constexpr size_t kPartsMax = 64;
  while (!plain_.empty()) {
    std::array<iovec, kPartsMax> parts;
    const size_t count = plain_.Gather(parts, SIZE_MAX);
    size_t bytes = 0;
    for (size_t i = 0; i < count; ++i) bytes += parts[i].iov_len;
    writer.Flush(*level_, std::span(parts).first(count),
                 [&socket](std::string_view piece) { socket.Append(piece); });
    plain_.Consume(bytes);
  }
}

}  // namespace martlet::delivery
