#include "gateway/remote.h"

#include <algorithm>
#include <utility>

#include "base/advertised_address.h"
#include "cluster/dialing.h"

namespace martlet::gateway {

std::optional<base::Url> UrlOfAddress(const std::string& address) {
  constexpr size_t kBytesMax = 259;  // the longest name in DNS, and a port
  if (address.size() > kBytesMax || !base::ParseAdvertisedAddress(address).ok()) return {};
  std::optional<base::Url> url = base::ParseUrl("nats://" + address);
  const bool is_plain = url && url->host == address && cluster::PortOf(*url).value_or(0) != 0;
  return is_plain ? url : std::nullopt;
}

size_t Remote::Discover(const std::vector<std::string>& addresses) {
  size_t invalid = 0;
  for (const std::string& address : addresses) {
    if (std::ranges::find(discovered, address) != discovered.end()) continue;
    if (!UrlOfAddress(address)) {
      ++invalid;
      continue;
    }
    if (discovered.size() == kUrlsMax) discovered.erase(discovered.begin());
    discovered.push_back(address);
  }
  return invalid;
}

std::vector<base::Url> Remote::Urls() const {
  std::vector<base::Url> urls = configured_urls;
  for (std::string& address : Addresses()) {
    if (std::ranges::find(configured_urls, address, &base::Url::host) != configured_urls.end())
      continue;
    urls.emplace_back().host = std::move(address);
  }
  return urls;
}

std::vector<std::string> Remote::Addresses() const {
  std::vector<std::string> addresses;
  const auto add = [&](const std::string& address) {
    if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
  };
  for (const base::Url& one : configured_urls) add(one.host);
  for (const std::string& address : discovered) add(address);
  return addresses;
}

// Servers announce numeric addresses, for which few certificates are made.
std::vector<std::string> Remote::TlsHosts() const {
  const std::string host = url.hostname();
  if (!cluster::IsNumeric(host)) return {host};
  for (const base::Url& other : Urls()) {
    if (!cluster::IsNumeric(other.hostname())) return {other.hostname(), host};
  }
  return {host};
}

void Remote::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(name);
  out.Texts(discovered);
  out.Number(down_since_ms);
  out.Text(error);
  out.Number(rounds);
  for (const bool flag : {is_first, is_dormant, ended_early, was_rejected, is_untold,
                          has_martlet_streams, wants_system_api}) {
    out.Flag(flag);
  }
  out.Number(size_with_streams);
  out.Number(own_size_with_streams);
  out.Flag(shares_streams);
  out.Flag(is_leaderless);
}

void Remote::Import(handover::Reader& in, const cluster::TimeShift& times) {
  handover::Reader fields = in.Group();
  name = fields.Text();
  Discover(fields.Texts());
  down_since_ms = times.ReadPast(fields);
  error = fields.Text();
  rounds = fields.Number();
  for (bool* const flag : {&is_first, &is_dormant, &ended_early, &was_rejected, &is_untold,
                           &has_martlet_streams, &wants_system_api}) {
    *flag = fields.Flag();
  }
  size_with_streams = fields.Number();
  own_size_with_streams = fields.Number();
  shares_streams = fields.Flag();
  is_leaderless = fields.Flag();
}

}  // namespace martlet::gateway
