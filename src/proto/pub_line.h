// Parses the control line of a PUB or HPUB with few instructions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::proto {

/// The parts of `PUB <subject> [reply] <size>`, or of an HPUB.
struct PubLine {
  std::string_view argument;  // everything between verb and line end
  std::string_view subject;
  std::string_view reply;        // empty: none
  std::string_view header_size;  // empty: a PUB
  std::string_view size;
  uint32_t header_bytes = 0;
  uint32_t payload_bytes = 0;
  size_t bytes = 0;  // of the line, including its end
};

/// Reads the line at the front of `in` if it has the form that client libraries write: verb in
/// upper case, one blank between the parts, CR LF, at most 64 bytes. Returns false for all others,
/// including incomplete, invalid and unusual lines.
bool ScanPubLine(std::string_view in, PubLine& line);
/// The same for up to 128 bytes, which most requests need, and for HPUB if `headers`.
bool ScanLongPubLine(std::string_view in, bool headers, PubLine& line);

}  // namespace martlet::proto
