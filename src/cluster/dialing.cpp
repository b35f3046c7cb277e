#include "cluster/dialing.h"

#include <arpa/inet.h>

#include "base/go_text.h"

namespace martlet::cluster {

bool IsNumeric(const std::string& host) {
  unsigned char bytes[16];
  return ::inet_pton(AF_INET, host.c_str(), bytes) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), bytes) == 1;
}

std::optional<uint16_t> PortOf(const base::Url& url) {
  const std::string text = url.port();
  if (text.empty() || text.size() > 5) return std::nullopt;
  uint32_t port = 0;
  for (const char c : text) port = port * 10 + static_cast<uint32_t>(c - '0');
  if (port > UINT16_MAX) return std::nullopt;
  return static_cast<uint16_t>(port);
}

std::string LookUpFailure(const Resolved& answer, const std::string& host) {
  if (answer.error.empty() && !answer.addresses.empty()) return {};
  return "lookup for host " + base::GoQuote(host) + ": " +
         (answer.error.empty() ? "no addresses" : answer.error);
}

Endpoint ChooseAddress(const std::vector<Endpoint>& addresses, base::Random& random) {
  if (addresses.size() == 1) return addresses.front();
  return addresses[random.Below(static_cast<uint32_t>(addresses.size()))];
}

bool IsFailureReported(uint64_t failures, int64_t every) {
  return failures == 1 || (every > 0 && failures % static_cast<uint64_t>(every) == 0);
}

}  // namespace martlet::cluster
