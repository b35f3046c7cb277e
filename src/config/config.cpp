#include "config/config.h"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/go_text.h"
#include "config/empty_values.h"
#include "config/keys.h"
#include "config/leaf_rules.h"
#include "config/reading.h"
#include "config/tuning_keys.h"
#include "config/validate.h"

namespace martlet::config {
namespace {

// A condition for other keys, so it comes first.
void FindSystemAccount(const Map& values, Reading& reading) {
  for (const std::string_view name : {"system_account", "system"}) {
    const Value* value = values.Find(name);
    if (value == nullptr) continue;
    const Entry entry{name, *value, reading};
    if (const std::string* account = entry.Text()) {
      reading.config.system_account = *account;
    } else {
      entry.Error("system account name must be a string");
    }
    return;
  }
}

void CheckCallout(Reading& reading) {
  const std::optional<AuthCalloutOptions>& callout = reading.config.authorization.callout;
  if (!callout) return;
  std::set<std::string> accounts;
  for (const Account& account : reading.config.accounts) accounts.insert(account.name);
  for (const std::string& name : callout->allowed_accounts) {
    if (accounts.contains(name)) continue;
    reading.problems.Error("auth_callout allowed account " + base::GoQuote(name) +
                           " not found in configured accounts");
  }
}

}  // namespace

DEFINE_VALUE_MEMBERS(Config);

absl::StatusOr<ReadResult> ReadConfig(const std::string& path, Environment& environment,
                                      const ParseLimits& limits) {
  ReadResult result;
  absl::StatusOr<Map> values = ParseFile(path, environment, limits, &result.problems);
  if (!values.ok()) return values.status();
  result.values = *std::move(values);
  result.config.digest = Digest(result.values);
  Reading reading{result.problems, environment, result.config};
  if (result.values.empty()) {
    result.problems.Warn(path + ": config has no values or is empty");
  }
  FindSystemAccount(result.values, reading);
  ReadBlock<Config>(ServerKeys(), result.values, result.config, reading);
  RefuseAccountsWithoutUsers(reading);
  CheckCallout(reading);
  CheckTuning(result.values, reading);
  Config& config = result.config;
  // They would only add to what is wrong already.
  if (result.problems.errors().empty()) {
    for (std::string& text : FinishAccounts(config))
      result.problems.Error(config.accounts_at, std::move(text));
  }
  FinishOperators(config);
  FinishLeafNodes(config.options.leafnodes);
  if (config.options.jetstream.enabled && !config.options.leafnodes.remotes.empty()) {
    for (const Need& need : config.extension_needs) config.needs.push_back(need);
  }
  if (!config.system_account.empty()) config.options.system_account = config.system_account;
  if (config.no_system_account) config.options.system_account.clear();
  if (config.no_system_account && !config.system_account.empty()) {
    config.ignored.emplace_back(
        R"("system_account" has no effect beside "no_system_account"; remove one of them)");
  }
  if (config.options.cluster.name.empty())
    config.options.cluster.name = config.options.gateway.name;
  config.options.access = AccessOf(config);
  config.options.tls = TlsOf(config.tls);
  config.options.allow_non_tls = config.allow_non_tls;
  if (config.tls && !config.has_auth_timeout) {
    config.options.auth_timeout = config.options.tls.timeout + std::chrono::seconds(1);
  }
  config.options.websocket = WebsocketOf(config);
  config.options.mqtt = MqttOf(config);
  config.options.jetstream.store_dir = config.store_dir;
  if (config.options.ocsp_cache.enabled && UsesOcspPeer(config.options)) {
    for (const Need& need : config.ocsp_store_needs) config.needs.push_back(need);
  } else {
    for (const Need& need : config.ocsp_store_needs) {
      config.ignored.push_back(need.where.text() + ": " + base::GoQuote(need.key) +
                               " has no effect in Martlet");
    }
  }
  return result;
}

}  // namespace martlet::config
