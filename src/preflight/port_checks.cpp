#include "preflight/port_checks.h"

#include <algorithm>
#include <cerrno>
#include <netinet/in.h>
#include <sys/socket.h>

#include "base/go_text.h"
#include "base/net_address.h"
#include "base/unique_fd.h"

namespace martlet::preflight {
namespace {

struct WantedPort {
  std::string what;
  std::string host;
  int port;  // -1: any free one
};

std::vector<WantedPort> WantedPorts(const Options& options) {
  std::vector<WantedPort> all = {
      {"port for clients", options.host, options.port},
      {"monitoring port", options.http_host.empty() ? options.host : options.http_host,
       options.https_port != 0 ? options.https_port : options.http_port},
      {"cluster port", options.cluster.host, options.cluster.port},
      {"gateway port", options.gateway.host, options.gateway.port},
      {"port for leaf nodes", options.leafnodes.host, options.leafnodes.port},
      {"WebSocket port", options.websocket.host, options.websocket.port},
      {"MQTT port", options.mqtt.host, options.mqtt.port}};
  std::erase_if(all, [](const WantedPort& one) { return one.port == 0; });
  return all;
}

// Returns why it fails. With port 0 only the host is tried.
std::string TryToBind(const std::string& host, int port) {
  const absl::StatusOr<base::SocketAddress> address = base::ResolveListen(host, port);
  if (!address.ok()) return std::string(address.status().message());
  const base::UniqueFd fd(::socket(address->family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!fd) return base::GoErrno(errno);
  const int on = 1;
  const int off = 0;
  ::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (address->family() == AF_INET6)
    ::setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  return ::bind(fd.get(), address->get(), address->length) == 0 ? "" : base::GoErrno(errno);
}

bool AreOneAddress(const WantedPort& one, const WantedPort& other) {
  if (one.port < 0 || one.port != other.port) return false;
  const auto first = base::ResolveListen(one.host, one.port);
  const auto second = base::ResolveListen(other.host, other.port);
  return first.ok() && second.ok() &&
         (first->host() == second->host() || base::IsWildcardHost(first->host()) ||
          base::IsWildcardHost(second->host()));
}

}  // namespace

std::vector<std::string> CheckPorts(const Options& options, const Options* running) {
  const std::vector<WantedPort> wanted = WantedPorts(options);
  const std::vector<WantedPort> held =
      running != nullptr ? WantedPorts(*running) : std::vector<WantedPort>();
  std::vector<std::string> errors;
  for (auto one = wanted.begin(); one != wanted.end(); ++one) {
    const auto is_same = [&](const WantedPort& other) { return AreOneAddress(*one, other); };
    const auto earlier = std::find_if(wanted.begin(), one, is_same);
    const bool is_free = one->port < 0 || std::ranges::any_of(held, is_same);
    const std::string why = earlier != one ? "it is also the " + earlier->what
                                           : TryToBind(one->host, is_free ? 0 : one->port);
    if (why.empty()) continue;
    errors.push_back(one->what + " " + base::JoinHostPort(one->host, std::max(one->port, 0)) +
                     ": " + why);
  }
  return errors;
}

}  // namespace martlet::preflight
