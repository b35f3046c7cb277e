#include "preflight/start_check.h"

#include <utility>

#include "auth/bcrypt.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "base/url.h"
#include "preflight/path_checks.h"
#include "preflight/port_checks.h"
#include "preflight/route_credentials.h"
#include "resolver/preload.h"
#include "transport/own_certificates.h"

namespace martlet::preflight {
namespace {

using TlsPointer = std::shared_ptr<const transport::TlsContext>;

// Null: there is none, or it has an error.
TlsPointer CheckCertificate(const std::string& port, const TlsOptions& options, int64_t now,
                            Findings& found) {
  if (!options.enabled) return nullptr;
  absl::StatusOr<TlsPointer> context = transport::TlsContext::Create(options);
  if (!context.ok()) {
    found.errors.push_back("TLS of the " + port +
                           " port: " + std::string(context.status().message()));
    return nullptr;
  }
  if (const int64_t ends = transport::FirstExpiry(**context, now); ends != 0 && ends <= now) {
    found.warnings.push_back({"certificate", metrics::Diagnosis::Severity::kWarning,
                              "A certificate in the files of the " + port + " port has expired.",
                              "Replace its files."});
  }
  return *std::move(context);
}

// Only what a login depends on.
cluster::Settings LoginSettingsOf(const ClusterOptions& options) {
  cluster::Settings settings;
  for (const std::string& route : options.routes) {
    if (std::optional<base::Url> url = base::ParseUrl(route))
      settings.routes.push_back(*std::move(url));
  }
  settings.user = options.user;
  settings.password = options.password;
  settings.alternate_password = options.alternate_password;
  settings.password_is_hashed = auth::IsBcrypt(options.password);
  settings.maps_certificates = options.tls.maps_to_user;
  settings.checks_known_urls = options.tls.checks_known_urls;
  return settings;
}

void CheckCredentials(const Options& options, std::span<const std::string> route_hosts, int64_t now,
                      Findings& found) {
  CheckCertificate("client", options.tls, now, found);
  CheckCertificate("websocket", options.websocket.tls, now, found);
  CheckCertificate("gateway", options.gateway.tls, now, found);
  CheckCertificate("leafnodes", options.leafnodes.tls, now, found);
  CheckCertificate("mqtt", options.mqtt.tls, now, found);
  const TlsPointer routes = CheckCertificate("cluster", options.cluster.tls, now, found);
  if (options.cluster.port == 0) return;
  DiagnoseRouteCredentials(LoginSettingsOf(options.cluster), routes.get(), route_hosts, now,
                           found.warnings);
}

absl::Status CheckOperatorAccounts(const Options& options, int64_t now) {
  using Kind = ResolverOptions::Kind;
  if (options.access.operators.empty()) return absl::OkStatus();
  const Kind kind = options.resolver.kind;
  const bool has_files = kind == Kind::kFull || kind == Kind::kCache;
  bool has_system_account =
      has_files || kind == Kind::kUrl || !resolver::IsAccountKey(options.system_account);
  for (const auto& [account, token] : options.resolver.preload) {
    const auto jwt = resolver::DecodePreloaded(account, token, options.access.operators, now);
    if (!jwt.ok()) return jwt.status();
    has_system_account |= jwt->ok() && jwt->not_before <= now && account == options.system_account;
  }
  if (!has_system_account) return absl::NotFoundError("Can't set system account: account missing");
  return has_files ? CheckResolverDirectory(options.resolver.directory) : absl::OkStatus();
}

}  // namespace

Findings CheckStart(const Options& options, const Predecessor* predecessor) {
  const int64_t now = base::UnixNanoseconds() / 1'000'000'000;
  const Options* const running = predecessor != nullptr ? &predecessor->options : nullptr;
  Findings found = {.errors = CheckPorts(options, running)};
  for (const absl::Status& status :
       {CheckLog(options), CheckStore(options, running), CheckPidFile(options, running),
        CheckUnixSocket(options, running), CheckOperatorAccounts(options, now)}) {
    if (!status.ok()) found.errors.emplace_back(status.message());
  }
  CheckCredentials(options,
                   predecessor != nullptr ? predecessor->route_hosts : std::vector<std::string>(),
                   now, found);
  return found;
}

}  // namespace martlet::preflight
