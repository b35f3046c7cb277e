// The address and the credentials for a client connection.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "base/net_address.h"

namespace martlet::client {

/// The files and options of a TLS connection. If all are empty and false, there is no TLS.
struct TlsOptions {
  bool required = false;         // tls:// or a file was given; false: if the server requires it
  bool handshake_first = false;  // before the server's INFO
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  bool skip_verify = false;
};

/// One server with the credentials for it. A value.
struct Target {
  std::string host = "127.0.0.1";
  uint16_t port = 4222;
  std::string user;
  std::string password;
  std::string token;
  std::string nkey_seed_file;  // signs the server's nonce
  std::string creds_file;      // user JWT and seed
  TlsOptions tls;
  std::string name = "martlet";  // client name in CONNECT
  std::string socket_path = {};  // of a Unix socket; if set, `host` only names the server for TLS

  /// "nats://host:port" or "unix:///path", without secrets.
  std::string url() const;
};

/// Parses the forms that the `nats` command accepts: "host", "host:port",
/// "nats://user:pass@host:port", "tls://token@host". The default port is 4222. Of a list with
/// commas it uses the first entry. Also parses "unix:///path" and "unix://user:pass@/path".
absl::StatusOr<Target> ParseTarget(std::string_view url);

/// Returns all addresses of the host, at least one, in the resolver's order. Blocks on the
/// resolver.
absl::StatusOr<std::vector<base::SocketAddress>> ResolveAll(const Target& target);

/// Returns the first address of the host and prefers IPv4. Blocks on the resolver.
absl::StatusOr<base::SocketAddress> Resolve(const Target& target);

}  // namespace martlet::client
