#include "preflight/change_checks.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/url.h"
#include "preflight/path_checks.h"
#include "subject/account.h"

namespace martlet::preflight {
namespace {

// The global account has JetStream as long as there is no other one for clients.
std::set<std::string> AccountsWithJetStream(const Options& options) {
  std::set<std::string> names;
  bool has_others = !options.access.operators.empty();
  for (const AccountOptions& account : options.access.accounts) {
    has_others |= account.name != options.system_account;
    if (account.jetstream) names.insert(account.name);
  }
  if (!has_others) names.emplace(subject::kGlobalAccountName);
  return names;
}

// Without their passwords, which change in a rotation.
std::set<std::string> RouteAddresses(const Options& options) {
  std::set<std::string> addresses;
  for (const std::string& route : options.cluster.routes) {
    if (const std::optional<base::Url> url = base::ParseUrl(route)) addresses.insert(url->host);
  }
  return addresses;
}

}  // namespace

void CheckChanges(const Options& running, const Options& next,
                  std::vector<metrics::Diagnosis>& out) {
  const auto add = [&](std::string_view kind, std::string text, std::string fix) {
    out.push_back({kind, metrics::Diagnosis::Severity::kError, std::move(text), std::move(fix)});
  };
  const bool is_clustered = running.cluster.port != 0;
  if (is_clustered && !running.cluster.name.empty() && next.cluster.name != running.cluster.name) {
    add("other_name",
        "The server would not join the others: its file has another cluster name now.",
        "Set it back, unless you rename the cluster on all servers.");
  }
  const std::set<std::string> known = RouteAddresses(running);
  if (!known.empty() && std::ranges::none_of(RouteAddresses(next), [&](const std::string& address) {
        return known.contains(address);
      })) {
    add("other_routes",
        "The server may not find the others: its file has none of its present routes.",
        "Set them back, or reload and ask again, which shows whether the new ones work.");
  }
  if (is_clustered && next.cluster.tls.enabled != running.cluster.tls.enabled) {
    add("other_routes",
        "The server would not join the others: its file turns TLS on or off for routes.",
        "Set it back, unless you change that on all servers.");
  }
  if (!running.jetstream.enabled) return;
  if (!HaveOneStore(running, next)) {
    return add("other_store",
               "The server would return without its streams: its file has another store_dir now, "
               "or no JetStream.",
               "Set it back, unless you move the store while the server is stopped.");
  }
  if (is_clustered && !running.server_name.empty() && next.server_name != running.server_name) {
    add("other_name",
        "The server would not return as the same member: its file has another server_name now.",
        "Set it back to " + running.server_name + ".");
  }
  if (is_clustered && next.jetstream.domain != running.jetstream.domain) {
    add("other_name", "The server would return in another JetStream domain.",
        "Set it back, unless you change the domain on all servers.");
  }
  const std::set<std::string> kept = AccountsWithJetStream(next);
  for (const std::string& account : AccountsWithJetStream(running)) {
    if (kept.contains(account)) continue;
    return add("other_accounts",
               "The server would return without the streams of account " + account +
                   ": its file no longer gives that JetStream.",
               "Correct the file. If that is meant, reload first.");
  }
}

}  // namespace martlet::preflight
