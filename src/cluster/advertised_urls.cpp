#include "cluster/advertised_urls.h"

#include <algorithm>
#include <utility>

#include "base/advertised_address.h"
#include "base/go_text.h"

namespace martlet::cluster {

void AdvertisedUrls::Add(const Link& link, Peer& peer) {
  // For leaf nodes only `no_advertise` of their own block counts.
  const std::vector<std::string>& told = link.info.leafnode_urls;
  if (!core_.settings().leaf_url.empty() && told.size() == 1) {
    peer.leaf_urls = UsableOf(link, told, "leaf nodes", "leafnodes.advertise");
    changed_ |= leaf_urls_.Add(peer.leaf_urls);
  }
  if (core_.settings().no_advertise) return;
  peer.urls = UsableOf(link, link.info.connect_urls);
  peer.websocket_urls = UsableOf(link, link.info.ws_connect_urls);
  changed_ |= urls_.Add(peer.urls);
  changed_ |= websocket_urls_.Add(peer.websocket_urls);
}

void AdvertisedUrls::Replace(const Link& link, Peer& peer) {
  if (core_.settings().no_advertise) return;
  Forget(peer);
  Add(link, peer);
}

void AdvertisedUrls::Remove(Peer& peer) {
  if (!core_.suspended() || peer.leaving) return Forget(peer);
  const auto hold = [this](std::vector<std::string>& urls, std::vector<std::string>& held,
                           ClientUrls& counted) {
    for (std::string& url : std::exchange(urls, {})) {
      // One count is enough, however many upgrades follow each other.
      if (std::ranges::find(held, url) == held.end()) {
        held.push_back(std::move(url));
      } else {
        changed_ |= counted.Remove({url});
      }
    }
  };
  hold(peer.urls, held_.urls, urls_);
  hold(peer.websocket_urls, held_.websocket_urls, websocket_urls_);
  hold(peer.leaf_urls, held_.leaf_urls, leaf_urls_);
}

void AdvertisedUrls::Forget(Peer& peer) {
  changed_ |= urls_.Remove(std::exchange(peer.urls, {}));
  changed_ |= websocket_urls_.Remove(std::exchange(peer.websocket_urls, {}));
  changed_ |= leaf_urls_.Remove(std::exchange(peer.leaf_urls, {}));
}

/// A client library that is told what is no address may never return from its connect.
std::vector<std::string> AdvertisedUrls::UsableOf(const Link& link,
                                                  const std::vector<std::string>& told,
                                                  const char* whom, const char* key) {
  std::vector<std::string> urls;
  for (const std::string& url : told) {
    const auto address = base::ParseAdvertisedAddress(url);
    if (address.ok() && address->port != 0) {
      urls.push_back(url);
      continue;
    }
    core_.Say(base::LogLevel::kWarning, link,
              "Not advertising " + base::GoQuote(url) + " to " + whom + ", invalid address: see " +
                  key + " on " + link.peer_name);
  }
  return urls;
}

void AdvertisedUrls::TellChanges() {
  if (!std::exchange(changed_, false) || core_.stopped()) return;
  const Settings& settings = core_.settings();
  using Urls = std::vector<std::string>;
  TellClients now = {
      .urls = urls_.With(without_own_ ? Urls() : settings.client_urls),
      .websocket_urls = websocket_urls_.With(without_own_ ? Urls() : settings.websocket_urls),
      .leaf_urls = leaf_urls_.With({})};
  if (now.urls == told_.urls && now.websocket_urls == told_.websocket_urls &&
      now.leaf_urls == told_.leaf_urls)
    return;
  told_ = now;
  core_.Do(std::move(now));
}

void AdvertisedUrls::OnTimer() {
  if (held_until_ms_ > core_.now_ms()) return;
  held_until_ms_ = UINT64_MAX;
  changed_ |= urls_.Remove(std::exchange(held_.urls, {}));
  changed_ |= websocket_urls_.Remove(std::exchange(held_.websocket_urls, {}));
  changed_ |= leaf_urls_.Remove(std::exchange(held_.leaf_urls, {}));
}

void AdvertisedUrls::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  // A server that has always been alone announces nothing, not even itself.
  out.Flag(changed_ || !told_.urls.empty() || !told_.websocket_urls.empty() ||
           !told_.leaf_urls.empty());
  out.Texts(held_.urls);
  out.Texts(held_.websocket_urls);
  out.Texts(held_.leaf_urls);
}

void AdvertisedUrls::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  changed_ = fields.Flag();
  held_ = {.urls = fields.Texts(), .websocket_urls = fields.Texts(), .leaf_urls = fields.Texts()};
  const auto count = [this](const auto& of) {
    urls_.Add(of.urls);
    websocket_urls_.Add(of.websocket_urls);
    leaf_urls_.Add(of.leaf_urls);
  };
  count(held_);
  for (const auto& [id, peer] : core_.peers().all()) count(peer);
}

void AdvertisedUrls::Resume() {
  if (held_.urls.empty() && held_.websocket_urls.empty() && held_.leaf_urls.empty()) return;
  held_until_ms_ = core_.now_ms() + kHeldMs;
}

}  // namespace martlet::cluster
