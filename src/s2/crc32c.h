// CRC-32C, the checksum of S2 and Snappy streams.
#pragma once

#include <cstdint>
#include <string_view>

namespace martlet::s2 {

/// Returns the checksum of a text that consists of earlier bytes with the checksum `crc`, or 0 for
/// none, and `bytes`. Uses the CPU's instruction if it has one.
uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes);

/// The form of a checksum in a stream. It is rotated and shifted, because a checksum of data that
/// contains its own checksum is weak. Source: Snappy's framing_format.txt, section 3.
constexpr uint32_t MaskCrc32c(uint32_t crc) { return (crc >> 15 | crc << 17) + 0xA282EAD8; }

}  // namespace martlet::s2
