// The blocks of a PEM file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace martlet::transport {

struct PemBlock {
  std::string type;  // "CERTIFICATE"
  bool has_headers = false;
  std::string bytes;
};

/// Returns the well-formed blocks and skips all other text, as Go's encoding/pem does. OpenSSL's
/// reader gives up at an empty line or a damaged block. Unlike Go, this allows byte order marks.
std::vector<PemBlock> ParsePem(std::string_view text);

}  // namespace martlet::transport
