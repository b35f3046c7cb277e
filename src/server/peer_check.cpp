#include "server/peer_check.h"

#include <arpa/inet.h>
#include <array>
#include <charconv>
#include <chrono>
#include <fstream>
#include <netinet/in.h>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <sys/time.h>
#include <vector>

#include "base/net_address.h"
#include "base/unique_fd.h"
#include "base/url.h"
#include "cluster/dialing.h"
#include "cluster/port_gate.h"
#include "control/peer/resolver.h"
#include "gateway/remote.h"
#include "proto/route_info.h"

namespace martlet::server {
namespace {

using Addresses = std::set<std::string>;

// As /proc/net/tcp has it: the words of the address in the host's byte order, a colon, the port.
std::optional<cluster::Endpoint> ReadKernelEndpoint(std::string_view text) {
  constexpr size_t kDigits = 8;
  const size_t colon = text.find(':');
  if (colon != kDigits && colon != 4 * kDigits) return std::nullopt;
  std::array<uint32_t, 4> words = {};
  for (size_t i = 0; i < colon / kDigits; ++i)
    std::from_chars(text.data() + i * kDigits, text.data() + (i + 1) * kDigits, words[i], 16);
  uint16_t port = 0;
  std::from_chars(text.data() + colon + 1, text.data() + text.size(), port, 16);
  std::array<char, INET6_ADDRSTRLEN> ip = {};
  ::inet_ntop(colon == kDigits ? AF_INET : AF_INET6, words.data(), ip.data(), ip.size());
  return cluster::Endpoint{cluster::CanonicalAddress(ip.data()), port};
}

// The kernel's table has no zones.
std::string WithoutZone(const std::string& address) {
  return cluster::CanonicalAddress(address.substr(0, address.find('%')));
}

Addresses AddressesOf(const std::string& host) {
  Addresses addresses;
  for (const cluster::Endpoint& one : control::LookUp({.host = host}).addresses)
    addresses.insert(WithoutZone(one.ip));
  return addresses;
}

// The other hosts that have a connection to this port. Nothing: the kernel does not tell.
std::optional<Addresses> PeersOfPort(const std::string& host, int port) {
  constexpr std::string_view kEstablished = "01";
  const bool is_any = base::IsWildcardHost(host);
  const Addresses bound = is_any ? Addresses() : AddressesOf(host);
  std::optional<Addresses> peers;
  for (const char* const path : {"/proc/self/net/tcp", "/proc/self/net/tcp6"}) {
    std::ifstream table(path);
    if (table && !peers) peers.emplace();
    for (std::string line; std::getline(table, line);) {
      std::string number, local_text, remote_text, state;
      std::istringstream(line) >> number >> local_text >> remote_text >> state;
      if (state != kEstablished) continue;
      const auto local = ReadKernelEndpoint(local_text);
      if (!local || local->port != port || !(is_any || bound.contains(local->ip))) continue;
      const auto remote = ReadKernelEndpoint(remote_text);
      if (remote && remote->ip != local->ip && !base::IsLoopback(remote->ip))
        peers->insert(remote->ip);
    }
  }
  return peers;
}

// The first INFO of a gateway port names the members of its cluster. Empty: none has come.
std::vector<std::string> AskForMembers(const base::Url& url) {
  constexpr std::string_view kVerb = "INFO ";
  constexpr timeval kPatience = {.tv_sec = 2, .tv_usec = 0};
  const auto address = base::ResolveListen(url.hostname(), cluster::PortOf(url).value_or(0));
  if (!address.ok()) return {};
  const base::UniqueFd fd(::socket(address->family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
    ::setsockopt(fd.get(), SOL_SOCKET, option, &kPatience, sizeof kPatience);
  if (::connect(fd.get(), address->get(), address->length) != 0) return {};
  std::string line(size_t{64} << 10, '\0');
  for (size_t size = 0; line.find('\n') == line.npos;) {
    const ssize_t got = ::recv(fd.get(), line.data() + size, line.size() - size, 0);
    if (got <= 0) return {};
    size += static_cast<size_t>(got);
  }
  line.resize(line.find_first_of("\r\n"));
  if (!line.starts_with(kVerb)) return {};
  const auto info = proto::ReadRouteInfo(std::string_view(line).substr(kVerb.size()));
  return info.ok() ? info->gateway_urls : std::vector<std::string>();
}

void StrikeHost(const std::string& host, Addresses& strangers) {
  if (strangers.empty()) return;
  for (const std::string& address : AddressesOf(host)) strangers.erase(address);
}

void StrikeMembersOfListedClusters(const GatewayOptions& options, Addresses& strangers) {
  // The running server gives the whole check 30 s.
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(15);
  for (const RemoteGatewayOptions& remote : options.remotes) {
    if (remote.name == options.name) continue;
    for (const std::string& text : remote.urls) {
      if (strangers.empty() || std::chrono::steady_clock::now() > until) return;
      const std::optional<base::Url> url = base::ParseUrl(base::WithScheme(text));
      const std::vector<std::string> members =
          url ? AskForMembers(*url) : std::vector<std::string>();
      for (const std::string& member : members) {
        if (const auto its = gateway::UrlOfAddress(member)) StrikeHost(its->hostname(), strangers);
      }
      if (!members.empty()) break;
    }
  }
}

}  // namespace

absl::Status CheckConnectedServers(config::ServerPort port, const Options& running, Options next) {
  if (running.cluster.password.empty()) next.cluster.password.clear();
  if (running.gateway.password.empty()) next.gateway.password.clear();
  const Options& options = next;
  if (!config::IsGuarded(port, options)) return absl::OkStatus();
  const bool is_routes = port == config::ServerPort::kRoutes;
  const std::string name = is_routes ? "the cluster port" : "the gateway port";
  std::optional<Addresses> strangers =
      is_routes ? PeersOfPort(options.cluster.host, options.cluster.port)
                : PeersOfPort(options.gateway.host, options.gateway.port);
  if (!strangers) {
    return absl::FailedPreconditionError("cannot read the connections of " + name +
                                         " from /proc/self/net/tcp: restart the server instead");
  }
  for (const std::string& host : config::ListedHosts(port, options)) StrikeHost(host, *strangers);
  if (!is_routes) StrikeMembersOfListedClusters(options.gateway, *strangers);
  if (strangers->empty()) return absl::OkStatus();
  const size_t others = strangers->size() - 1;
  return absl::FailedPreconditionError(
      "clients need logins, but " + name + " has none, and could refuse the unlisted server at " +
      *strangers->begin() + (others == 0 ? "" : " and " + std::to_string(others) + " more") +
      " when it connects again. " + config::CureOf(port) +
      ". Reload all servers with a new login before you upgrade. Write allow_unlisted into the "
      "file without a reload if the running release lacks it");
}

}  // namespace martlet::server
