// Socket addresses and their text, and the addresses of this machine.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::base {

/// Maximum number of connections that wait to be accepted on a listening socket.
inline constexpr int kListenBacklog = 4096;

/// One IPv4 or IPv6 address with its port, or the path of a Unix socket, in the kernel's form. A
/// value.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = sizeof(sockaddr_storage);  // ready for accept(2) and getpeername(2)

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  int family() const { return storage.ss_family; }

  /// Numeric, without port: "127.0.0.1", "::1", "fe80::1%eth0". As in Go, an IPv4 address mapped
  /// into IPv6 (a client of a dual-stack listener) becomes plain IPv4. Empty for other families.
  std::string host() const;
  uint16_t port() const;
  /// Host and port, joined by JoinHostPort, or the path.
  std::string text() const;
};

/// Whether the text is a numeric loopback address.
bool IsLoopback(const std::string& address);

/// Whether the peer of a connected socket is on this host: it uses loopback or a Unix socket, or
/// both ends have the same address. `peer` is the peer's address as text (SocketAddress::host).
bool IsOnThisHost(int fd, std::string_view peer);

/// Go's net.JoinHostPort: "127.0.0.1:4222", "[::1]:4222". A host that contains a colon gets
/// brackets.
std::string JoinHostPort(std::string_view host, int port);

/// Whether the text is a numeric address, without a port and brackets.
bool IsIpAddress(const std::string& text);

/// Whether the host means every interface: "", "0.0.0.0", "::".
bool IsWildcardHost(std::string_view host);

/// Returns the address to bind for a configured host and port; port -1 selects any free one. Only
/// for start-up, because it blocks while it resolves a name (IPv4 is preferred).
///
/// Every wildcard, even 0.0.0.0, becomes the IPv6 wildcard if this machine can accept IPv4 clients
/// on it. The reference does the same, because Go listens dual-stack for all of them. The listener
/// therefore turns IPV6_V6ONLY off on every AF_INET6 socket before it binds.
///
/// Errors have Go's text: `listen tcp: address 70000: invalid port`, `listen tcp: lookup
/// nowhere.invalid: no such host`.
absl::StatusOr<SocketAddress> ResolveListen(const std::string& host, int port);

/// The addresses of all interfaces, including loopback and link-local ones, without zone and in the
/// order of the interfaces. This is what a wildcard means in the ports file.
std::vector<std::string> InterfaceAddresses();

/// The addresses to announce in connect_urls: all except loopback, link-local and multicast ones
/// (Go's IsGlobalUnicast, which includes private networks).
std::vector<std::string> GlobalUnicastAddresses();

}  // namespace martlet::base
