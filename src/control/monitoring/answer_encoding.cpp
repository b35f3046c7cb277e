#include "control/monitoring/answer_encoding.h"

#include "base/text.h"
#include "s2/framing.h"
#include "s2/writer.h"
#include "transport/deflate.h"

namespace martlet::control {
namespace {

// The writer makes Snappy's blocks, so only the identifier tells the two formats apart.
std::string SnappyStream(std::string& body) {
  std::string stream;
  const iovec whole = {body.data(), body.size()};
  s2::Writer().Flush(s2::Level::kFast, {&whole, 1},
                     [&](std::string_view bytes) { stream += bytes; });
  return stream.replace(s2::kChunkHeaderBytes, s2::kSnappyMagic.size(), s2::kSnappyMagic);
}

}  // namespace

std::string EncodeAnswer(std::string_view accepted, std::string& body) {
  if (accepted.empty() || body.empty()) return {};
  const std::string lower = base::Lower(accepted);
  std::string encoding = "identity";
  if (lower.find("snappy") != lower.npos || lower.find("s2") != lower.npos) {
    encoding = "snappy";
    body = SnappyStream(body);
  } else if (lower.find("gzip") != lower.npos) {
    encoding = "gzip";
    body = transport::Gzip(body);
  }
  return "NATS/1.0\r\nContent-Encoding: " + encoding + "\r\n\r\n";
}

}  // namespace martlet::control
