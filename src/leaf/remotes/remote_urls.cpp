#include "leaf/remotes/remote_urls.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/check.h"
#include "cluster/dialing.h"
#include "cluster/route_url.h"

namespace martlet::leaf {
namespace {

void CopyUser(const base::Url& from, base::Url& to) {
  to.has_user = from.has_user;
  to.has_password = from.has_password;
  to.user = from.user;
  to.password = from.password;
}

// Nothing but host:port, so that a hub cannot put a user or a path into the URL.
bool IsHostAndPort(const std::string& text) {
  constexpr size_t kBytesMax = 262;
  if (text.size() > kBytesMax) return false;
  const std::optional<base::Url> url = base::ParseUrl("nats-leaf://" + text);
  return url && url->host == text && !url->hostname().empty() &&
         cluster::PortOf(*url).value_or(0) != 0;
}

}  // namespace

RemoteUrls::RemoteUrls(const LeafRemoteOptions& options, base::Random& random)
    : shuffles_(!options.no_randomize) {
  pattern_.scheme = "nats-leaf";
  for (const std::string& text : options.urls) {
    std::optional<base::Url> url = base::ParseUrl(text);
    CHECK(url.has_value());
    if (!pattern_.has_user) CopyUser(*url, pattern_);
    if (tls_name_.empty() && !cluster::IsNumeric(url->hostname())) tls_name_ = url->hostname();
    // If one URL asks for TLS, its credentials go to no discovered address without it.
    const std::string& scheme = url->scheme;
    if (scheme == "wss" || scheme == "tls" || (scheme == "ws" && pattern_.scheme != "wss")) {
      pattern_.scheme = scheme;
    }
    configured_.push_back(*std::move(url));
  }
  CHECK(!configured_.empty());
  for (base::Url& url : configured_) {
    if (!url.has_user) CopyUser(pattern_, url);
    if (pattern_.scheme == "wss") url.scheme = pattern_.scheme;
  }
  Order(configured_, random);
}

// So that the leaves of a hub that fails spread over the others.
void RemoteUrls::Order(std::vector<base::Url>& urls, base::Random& random) const {
  for (size_t left = urls.size(); shuffles_ && left > 1; --left) {
    std::swap(urls[left - 1], urls[random.Below(static_cast<uint32_t>(left))]);
  }
}

const base::Url& RemoteUrls::Next() {
  const auto take = [this]() -> const base::Url& {
    const size_t at = next_;
    next_ = (next_ + 1) % (discovered_.size() + configured_.size());
    return at < discovered_.size() ? discovered_[at] : configured_[at - discovered_.size()];
  };
  const base::Url& url = take();
  current_ = cluster::SameUrl(url, current_) ? take() : url;
  return current_;
}

std::vector<std::string> RemoteUrls::TlsHosts() const {
  std::string host = current_.hostname();
  if (tls_name_.empty() || !cluster::IsNumeric(host)) return {std::move(host)};
  return {tls_name_, std::move(host)};
}

size_t RemoteUrls::Discover(const UrlsCame& event, base::Random& random) {
  const bool is_websocket = pattern_.scheme.starts_with("ws");
  const std::vector<std::string>& told = is_websocket ? event.websocket_urls : event.urls;
  std::set<std::string> known;
  for (const base::Url& url : configured_) known.insert(url.host);
  std::vector<base::Url> urls;
  size_t unusable = 0;
  for (const std::string& address : told) {
    if (urls.size() == kDiscoveredMax || !IsHostAndPort(address)) {
      ++unusable;
    } else if (known.insert(address).second) {
      urls.push_back(pattern_);
      urls.back().host = address;
    }
  }
  // A hub that sends its list and then refuses the link must not keep the others from their turn.
  const auto stays = [&known](const base::Url& url) { return known.contains(url.host); };
  if (urls.size() == discovered_.size() && std::ranges::all_of(discovered_, stays)) return unusable;
  Order(urls, random);
  discovered_ = std::move(urls);
  next_ = 0;
  return unusable;
}

void RemoteUrls::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  std::vector<std::string> addresses;
  addresses.reserve(discovered_.size());
  for (const base::Url& url : discovered_) addresses.push_back(url.host);
  out.Texts(addresses);
  out.Text(current_.host);
}

void RemoteUrls::Import(handover::Reader& in, base::Random& random) {
  handover::Reader fields = in.Group();
  const std::vector<std::string> addresses = fields.Texts();
  Discover({.urls = addresses, .websocket_urls = addresses}, random);
  const std::string_view last = fields.Text();
  size_t at = 0;
  for (const std::vector<base::Url>* const urls : {&discovered_, &configured_}) {
    for (const base::Url& url : *urls) {
      if (url.host == last) next_ = at;
      ++at;
    }
  }
}

}  // namespace martlet::leaf
