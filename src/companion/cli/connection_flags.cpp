#include "companion/cli/connection_flags.h"

#include <CLI/CLI.hpp>
#include <utility>

#include <martlet/version.h>

#include "base/ascii.h"
#include "companion/cli/text.h"

namespace martlet::cli {
namespace {

// An empty value would count as not given: the command would go on without that login, or without
// TLS.
CLI::Validator NotBlank() {
  return {[](const std::string& value) -> std::string {
            return base::Trim(value).empty() ? "it is empty: give a value, or remove the flag" : "";
          },
          ""};
}

}  // namespace

absl::StatusOr<std::vector<client::Target>> ConnectionFlags::Targets() const {
  std::vector<client::Target> targets;
  for (const std::string& url : SplitList(servers)) {
    absl::StatusOr<client::Target> parsed = client::ParseTarget(url);
    if (!parsed.ok()) return parsed.status();
    client::Target target = *std::move(parsed);
    ApplyTo(target);
    targets.push_back(std::move(target));
  }
  if (targets.empty()) return absl::InvalidArgumentError("no server given; use -s host:4222");
  return targets;
}

void ConnectionFlags::ApplyTo(client::Target& target) const {
  if (target.user.empty() && target.token.empty()) {
    target.token = !token.empty() ? token : password.empty() ? user : "";
    if (target.token.empty()) {
      target.user = user;
      target.password = password;
    }
  }
  target.nkey_seed_file = nkey;
  target.creds_file = creds;
  target.tls.ca_file = tls_ca;
  target.tls.cert_file = tls_cert;
  target.tls.key_file = tls_key;
  target.tls.handshake_first = tls_first;
  // Files are there to be used: nats.go turns TLS on for them as well.
  target.tls.required |= tls_first || !tls_ca.empty() || !tls_cert.empty();
  target.name = name.empty() ? std::string("martlet ") + kVersion : name;
}

IoBackend ConnectionFlags::backend() const {
  if (io_backend == "io_uring") return IoBackend::kUring;
  if (io_backend == "epoll") return IoBackend::kEpoll;
  return IoBackend::kAuto;
}

CLI::Option* AddSourceFlags(CLI::App& command, ConnectionFlags& source, const std::string& help) {
  CLI::Option* const from = command.add_option("--from", source.servers, help)->type_name("URL");
  const auto file = [&](const std::string& name, std::string& value) {
    command.add_option("--from-" + name, value, "As --" + name + ", for the source")
        ->type_name("FILE")
        ->check(NotBlank())
        ->needs(from);
  };
  file("creds", source.creds);
  file("nkey", source.nkey);
  file("tlscert", source.tls_cert);
  file("tlskey", source.tls_key);
  file("tlsca", source.tls_ca);
  command.add_flag("--from-tlsfirst", source.tls_first, "As --tlsfirst, for the source")
      ->needs(from);
  return from;
}

ConnectionFlags CompleteSource(ConnectionFlags source, const ConnectionFlags& main) {
  source.name = main.name;
  source.inbox_prefix = main.inbox_prefix;
  source.timeout = main.timeout;
  source.io_backend = main.io_backend;
  return source;
}

CLI::Option* AddDuration(CLI::App& app, const std::string& names, std::chrono::nanoseconds& value,
                         const std::string& help) {
  const auto read = [&value](std::string& text) -> std::string {
    const auto parsed = ParseDuration(text);
    if (!parsed.ok()) return std::string(parsed.status().message());
    value = *parsed;
    return {};
  };
  return app
      .add_option_function<std::string>(
          names, [](const std::string&) {}, help)
      ->transform(CLI::Validator(read, ""))
      ->type_name("DURATION");
}

void AddConnectionFlags(CLI::App& app, ConnectionFlags& flags) {
  const auto text = [&](const char* names, std::string& value, const char* type, const char* env,
                        const char* help) {
    CLI::Option* option = app.add_option(names, value, help)->type_name(type)->group("Connection");
    if (env != nullptr) option->envname(env);
    return option;
  };
  text("-s,--server", flags.servers, "URL", "NATS_URL", "Server URLs, separated by commas");
  text("--user", flags.user, "USER", "NATS_USER", "User name, or a token if there is no password")
      ->check(NotBlank());
  text("--password", flags.password, "PASSWORD", "NATS_PASSWORD", "Password")->check(NotBlank());
  text("--token", flags.token, "TOKEN", "NATS_TOKEN", "Token")->check(NotBlank());
  text("--creds", flags.creds, "FILE", "NATS_CREDS", "File with the user's JWT and seed")
      ->check(NotBlank());
  text("--nkey", flags.nkey, "FILE", "NATS_NKEY", "File with the seed of the user's nkey")
      ->check(NotBlank());
  text("--tlscert", flags.tls_cert, "FILE", "NATS_CERT", "TLS certificate of this client")
      ->check(NotBlank());
  text("--tlskey", flags.tls_key, "FILE", "NATS_KEY", "Private key of that certificate")
      ->check(NotBlank());
  text("--tlsca", flags.tls_ca, "FILE", "NATS_CA",
       "Trusted TLS authorities, instead of the system's")
      ->check(NotBlank());
  app.add_flag("--tlsfirst", flags.tls_first,
               "Start the TLS handshake before the server sends INFO")
      ->group("Connection");
  text("--connection-name", flags.name, "NAME", nullptr, "Name of the connection");
  text("--inbox-prefix", flags.inbox_prefix, "PREFIX", nullptr, "Prefix of inbox subjects");
  AddDuration(app, "--timeout", flags.timeout, "Maximum time to wait for responses (5s)")
      ->envname("NATS_TIMEOUT")
      ->group("Connection");
  text("--io-backend", flags.io_backend, "NAME", nullptr, "auto, io_uring or epoll")
      ->check(CLI::IsMember({"auto", "io_uring", "epoll"}));
  // `nats` knows contexts; without them this one has nothing to turn off.
  app.add_flag_callback(
         "--no-context", [] {}, "Accepted without effect, because there are no contexts")
      ->group("");
}

}  // namespace martlet::cli
