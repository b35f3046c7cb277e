#include "session/server_settings.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "base/advertised_address.h"
#include "base/go_text.h"
#include "base/net_address.h"
#include "base/url.h"
#include "delivery/accounts.h"
#include "session/listener_table.h"
#include "session/vocabulary.h"
#include "transport/ocsp_cache.h"
#include "transport/stapling.h"

namespace martlet::session {
namespace {

proto::ServerInfo WithAccess(proto::ServerInfo info, bool auth_required) {
  info.auth_required = auth_required;
  return info;
}

proto::ServerInfo WithAccount(proto::ServerInfo info) {
  info.connect_info = true;
  info.remote_account = kGlobalAccountName;
  return info;
}

proto::ServerInfo WithLameDuck(proto::ServerInfo info, const std::vector<std::string>& own_urls) {
  info.ldm = true;
  std::erase_if(info.connect_urls, [&](const std::string& url) {
    return std::find(own_urls.begin(), own_urls.end(), url) != own_urls.end();
  });
  return info;
}

// JWTs and the tokens of identity services are longer than other control lines.
uint32_t ConnectLineBytesMax(const Options& options) {
  constexpr int32_t kForTokens = 64 << 10;
  const bool takes_tokens = !options.access.operators.empty() || options.access.auth_callout;
  return static_cast<uint32_t>(options.max_connect_line_bytes == 0 && takes_tokens
                                   ? std::max(kForTokens, options.max_control_line_bytes)
                                   : options.max_connect_line_bytes);
}

struct Address {
  std::string host;
  int port = 0;
};

// Of a listener. Start and reload refuse what cannot be announced.
Address Announced(const std::string& host, int bound_port, const std::string& advertise) {
  Address address = {host, bound_port};
  if (advertise.empty()) return address;
  const auto advertised = base::ParseAdvertisedAddress(advertise);
  if (!advertised.ok()) return address;
  address.host = advertised->host;
  if (advertised->port != 0) address.port = advertised->port;
  return address;
}

std::vector<std::string> UrlsOf(const Address& address) {
  std::vector<std::string> urls;
  if (base::IsWildcardHost(address.host)) {
    for (const std::string& ip : base::GlobalUnicastAddresses()) {
      urls.push_back(base::JoinHostPort(ip, address.port));
    }
  }
  if (urls.empty()) urls.push_back(base::JoinHostPort(address.host, address.port));
  return urls;
}

// Unlike clients, leaf nodes are told one address for a wildcard host.
Address LeafAddress(const Options& options, int bound_port) {
  const LeafOptions& leaves = options.leafnodes;
  Address address = Announced(leaves.host, bound_port, leaves.advertise);
  if (!leaves.advertise.empty() || !base::IsWildcardHost(address.host)) return address;
  const std::vector<std::string> ips = base::GlobalUnicastAddresses();
  if (!ips.empty()) address.host = ips.front();
  return address;
}

Listeners WithOwnLeafUrl(Listeners listeners, const Options& options) {
  std::string own = LeafUrl(options, listeners.ports[ListenerId::kLeaves]);
  if (own.empty()) return listeners;
  std::erase(listeners.leaf_urls, own);
  listeners.leaf_urls.insert(listeners.leaf_urls.begin(), std::move(own));
  return listeners;
}

using Secrets = transport::TlsContext::Secrets;

// Creates the contexts of one start or reload.
class ContextMaker {
 public:
  ContextMaker(const Options& options, std::shared_ptr<transport::OcspCache> cache_before)
      : secrets_(options.upgrade_keeps_tls ? Secrets::kCaptured : Secrets::kNotCaptured) {
    const OcspCacheOptions& wanted = options.ocsp_cache;
    if (!wanted.enabled) return;
    const bool stays = cache_before && cache_before->preserves_revoked() == wanted.preserve_revoked;
    ocsp_cache_ = stays ? std::move(cache_before)
                        : std::make_shared<transport::OcspCache>(wanted.preserve_revoked);
  }

  absl::StatusOr<TlsPointer> Make(TlsOptions options) const {
    // A silent responder must not use up the time of the handshake before its own.
    if (options.ocsp_peer.verify) options.timeout += options.ocsp_peer.timeout;
    return transport::TlsContext::Create(options, secrets_, ocsp_cache_);
  }

  // Remotes with the same settings share a context: the system's authorities take long to read.
  absl::StatusOr<TlsPointer> ForDialing(TlsOptions options) {
    options.verify = !options.insecure;  // so that a missing ca_file means those authorities
    for (const auto& [its_options, context] : for_dialing_) {
      if (its_options == options) return context;
    }
    absl::StatusOr<TlsPointer> context = Make(options);
    if (context.ok()) for_dialing_.emplace_back(std::move(options), *context);
    return context;
  }

  const std::shared_ptr<transport::OcspCache>& ocsp_cache() const { return ocsp_cache_; }

 private:
  const Secrets secrets_;
  std::shared_ptr<transport::OcspCache> ocsp_cache_;
  std::vector<std::pair<TlsOptions, TlsPointer>> for_dialing_;
};

absl::Status ReadRemoteCertificates(const LeafOptions& leaves, ContextMaker& maker,
                                    std::vector<RemoteTls>& read) {
  for (const LeafRemoteOptions& remote : leaves.remotes) {
    const auto refuse = [&](std::string_view whose, const absl::Status& status) {
      return absl::InvalidArgumentError("TLS of " + std::string(whose) + "leafnode remote " +
                                        std::to_string(read.size() + 1) + ": " +
                                        std::string(status.message()));
    };
    TlsOptions tls = remote.tls;
    // The reference applies the pins of the leaf port to hubs, too.
    if (tls.pinned_certs.empty()) tls.pinned_certs = leaves.tls.pinned_certs;
    const absl::StatusOr<TlsPointer> hub = maker.ForDialing(std::move(tls));
    if (!hub.ok()) return refuse({}, hub.status());
    const std::optional<base::Url> url = base::ParseUrl(remote.proxy.url);
    const absl::StatusOr<TlsPointer> proxy =
        url && url->scheme == "https" ? maker.ForDialing(remote.proxy.tls) : TlsPointer();
    if (!proxy.ok()) return refuse("the proxy of ", proxy.status());
    read.push_back({*hub, *proxy});
  }
  return absl::OkStatus();
}

absl::Status ReadGatewayCertificates(const GatewayOptions& gateway, ContextMaker& maker,
                                     const TlsPointer& of_block, std::vector<TlsPointer>& read) {
  for (const RemoteGatewayOptions& remote : gateway.remotes) {
    if (!remote.tls.enabled) {
      read.push_back(of_block);
      continue;
    }
    TlsOptions tls = remote.tls;
    // As in the reference, the pins of the block apply to every link.
    if (tls.pinned_certs.empty()) tls.pinned_certs = gateway.tls.pinned_certs;
    const absl::StatusOr<TlsPointer> own = maker.ForDialing(std::move(tls));
    if (!own.ok()) {
      return absl::InvalidArgumentError("TLS of gateway " + base::GoQuote(remote.name) + ": " +
                                        std::string(own.status().message()));
    }
    read.push_back(*own);
  }
  return absl::OkStatus();
}

// At a reload the answer may be there already.
absl::Status ShowStaple(const transport::TlsContext& context, const StaplingOptions& options,
                        const TlsPointer& before) {
  using transport::Stapling;
  if (!Stapling::IsWanted(context, options)) return absl::OkStatus();
  if (before != nullptr && Stapling::Inherit(context, *before)) return absl::OkStatus();
  const Stapling::Answer answer = Stapling::Fetch(context, options);
  const std::string& file = context.options().certificates.front().cert_file;
  if (!answer.status.ok()) {
    return absl::UnavailableError("bad OCSP status update for certificate at '" + file +
                                  "': " + std::string(answer.status.message()));
  }
  if (answer.verdict == "good" || !Stapling::IsStrict(context, options)) return absl::OkStatus();
  return absl::FailedPreconditionError("found existing OCSP status for certificate at '" + file +
                                       "': " + answer.verdict);
}

}  // namespace

absl::Status ReadCertificates(const Options& options, Listeners& listeners, bool fetches) {
  // Who watches need not have a certificate.
  TlsOptions monitor = options.tls;
  monitor.enabled = options.https_port != 0;
  monitor.verify = false;
  monitor.verify_optional = false;
  monitor.pinned_certs.clear();
  monitor.ocsp_peer = {};
  ContextMaker maker(options, listeners.ocsp_cache);
  TlsPointer read[7];
  const TlsOptions* const wanted[7] = {
      &options.tls,           &options.websocket.tls, &options.cluster.tls, &monitor,
      &options.leafnodes.tls, &options.mqtt.tls,      &options.gateway.tls};
  const TlsPointer* const before[7] = {
      &listeners.tls, &listeners.websocket_tls, nullptr, &listeners.monitor_tls,
      nullptr,        &listeners.mqtt_tls,      nullptr};
  for (size_t i = 0; i < std::size(wanted); ++i) {
    if (!wanted[i]->enabled) continue;
    auto context =
        wanted[i] == &monitor ? transport::TlsContext::Create(monitor) : maker.Make(*wanted[i]);
    if (!context.ok()) return context.status();
    // Other servers do not ask for it.
    if (before[i] != nullptr && fetches) {
      absl::Status shown = ShowStaple(**context, options.stapling, *before[i]);
      if (!shown.ok()) return shown;
    }
    read[i] = *std::move(context);
  }
  std::vector<RemoteTls> remotes;
  if (absl::Status status = ReadRemoteCertificates(options.leafnodes, maker, remotes); !status.ok())
    return status;
  std::vector<TlsPointer> gateways;
  if (absl::Status status = ReadGatewayCertificates(options.gateway, maker, read[6], gateways);
      !status.ok())
    return status;
  listeners.ocsp_cache = maker.ocsp_cache();
  listeners.gateway_tls = std::move(read[6]);
  listeners.remote_gateway_tls = std::move(gateways);
  listeners.tls = std::move(read[0]);
  listeners.websocket_tls = std::move(read[1]);
  listeners.route_tls = std::move(read[2]);
  listeners.monitor_tls = std::move(read[3]);
  listeners.leaf_tls = std::move(read[4]);
  listeners.mqtt_tls = std::move(read[5]);
  listeners.remote_tls = std::move(remotes);
  return absl::OkStatus();
}

ListenerSettings::ListenerSettings(const ListenerTerms& terms)
    : tls(terms.tls),
      proxy_protocol(terms.proxy_protocol),
      auth_timeout(terms.auth_timeout),
      ping_interval(terms.ping_interval),
      directory(terms.access, terms.connection_type),
      info(WithAccess(terms.info, directory.required())),
      // Browsers are told to authenticate even if others need not.
      first_info(WithAccess(terms.info, terms.connection_type == kStandardConnection
                                            ? directory.refuses_strangers()
                                            : directory.required())),
      connect_info(WithAccount(info)),
      lame_duck_info(WithLameDuck(info, terms.own_urls)) {}

ServerSettings::ServerSettings(const Options& options_in, const proto::ServerInfo& info_in,
                               const Listeners& listeners_in,
                               const std::vector<std::string>& own_urls)
    : ListenerSettings(TermsOf(ListenerId::kClients, options_in, info_in, listeners_in, own_urls)),
      options(options_in),
      listeners(WithOwnLeafUrl(listeners_in, options_in)),
      connect_line_bytes_max(ConnectLineBytesMax(options)) {
  for (const ListenerRow& row : ListenerTable()) {
    if (row.id == ListenerId::kClients || !IsServed(row.id, options)) continue;
    others_[row.id] = std::make_shared<const ListenerSettings>(
        TermsOf(row.id, options, info_in, listeners, own_urls));
  }
}

std::vector<std::string> ClientUrls(const Options& options, int bound_port) {
  return UrlsOf(Announced(options.host, bound_port, options.client_advertise));
}

std::vector<std::string> WebsocketUrls(const Options& options, int bound_port) {
  if (bound_port == 0) return {};
  return UrlsOf(Announced(options.websocket.host, bound_port, options.websocket.advertise));
}

std::string LeafUrl(const Options& options, int bound_port) {
  if (bound_port == 0 || options.leafnodes.no_advertise) return {};
  const Address address = LeafAddress(options, bound_port);
  return base::JoinHostPort(address.host, address.port);
}

void SetLeafAddress(const Options& options, int bound_port, proto::ServerInfo& info) {
  Address address = LeafAddress(options, bound_port);
  info.host = std::move(address.host);
  info.port = address.port;
}

void SetAddress(const Options& options, int bound_port, proto::ServerInfo& info) {
  Address address = Announced(options.host, bound_port, options.client_advertise);
  info.host = std::move(address.host);
  info.port = address.port;
}

}  // namespace martlet::session
