#include "s2/crc32c.h"

#include <algorithm>
#include <cstddef>

#include <isa-l/crc.h>

namespace martlet::s2 {

uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes) {
  constexpr size_t kCallBytesMax = size_t{1} << 30;  // ISA-L takes the length as an int
  // ISA-L leaves both inversions to its caller.
  uint32_t state = ~crc;
  while (!bytes.empty()) {
    const size_t count = std::min(bytes.size(), kCallBytesMax);
    // It only reads, although its parameter is not const.
    auto* data = reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data()));
    state = ::crc32_iscsi(data, static_cast<int>(count), state);
    bytes.remove_prefix(count);
  }
  return ~state;
}

}  // namespace martlet::s2
