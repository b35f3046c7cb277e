// The headers and the trail of a request that crosses into another account.
#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "delivery/import_trail.h"
#include "delivery/request_info.h"
#include "json/reader.h"
#include "session/system/latency_sampling.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const std::string_view block(reinterpret_cast<const char*>(data), size);
  std::string written;
  delivery::AppendWithRequestInfo(block, "{}", written);
  constexpr std::string_view kOwn = "\r\nNats-Request-Info: {}\r\n\r\n";
  CHECK(written.starts_with("NATS/1.0") && written.ends_with(kOwn));
  CHECK(written.find("\r\n\r\n") == written.size() - 4);
  std::ranges::transform(written, written.begin(),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  CHECK(written.find("\nnats-request-info:") == written.size() - kOwn.size() + 1);

  const std::string sampled = session::SampledHeaders(block);
  CHECK(sampled.empty() ||
        json::ReadObject(sampled, [](std::string_view, const json::Value&) {}).ok());

  std::string_view queues = block;
  const std::string_view trail = delivery::TakeTrailMark(queues);
  CHECK(delivery::IsTrail(trail) && block.starts_with(queues));
  CHECK(trail.empty() == (queues == block));
  return 0;
}
