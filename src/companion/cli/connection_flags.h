// The flags for the connection, which every verb accepts.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "companion/cli/cli11.h"
#include "companion/client/target.h"

namespace martlet::cli {

/// The global flags of the `nats` command except for contexts, with the same names, short forms and
/// environment variables.
struct ConnectionFlags {
  std::string servers = "nats://127.0.0.1:4222";  // a list with commas
  std::string user;                               // without a password: a token
  std::string password;
  std::string token;
  std::string nkey;
  std::string creds;
  std::string tls_cert;
  std::string tls_key;
  std::string tls_ca;
  bool tls_first = false;
  std::string name;
  std::string inbox_prefix = "_INBOX";
  std::chrono::nanoseconds timeout = std::chrono::seconds(5);
  std::string io_backend = "auto";

  /// Returns the servers in the given order, with all other settings. A user in a URL takes
  /// precedence.
  absl::StatusOr<std::vector<client::Target>> Targets() const;
  /// The same for a server that is named elsewhere.
  void ApplyTo(client::Target& target) const;
  IoBackend backend() const;
};

/// Adds the flags to `app` and to its subcommands with fallthrough. `flags` is borrowed until the
/// parsing is done.
void AddConnectionFlags(CLI::App& app, ConnectionFlags& flags);

/// Adds --from and its credentials, for a command with a second connection, and returns --from.
/// `source` is borrowed until the parsing is done.
CLI::Option* AddSourceFlags(CLI::App& command, ConnectionFlags& source, const std::string& help);
/// `source` with what it shares with the main connection. Credentials are not among that.
ConnectionFlags CompleteSource(ConnectionFlags source, const ConnectionFlags& main);

/// An option with a duration (ParseDuration); `value` is borrowed until the parsing is done.
CLI::Option* AddDuration(CLI::App& app, const std::string& names, std::chrono::nanoseconds& value,
                         const std::string& help);

}  // namespace martlet::cli
