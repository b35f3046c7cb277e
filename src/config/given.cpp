#include "config/given.h"

#include <utility>
#include <vector>

#include "base/go_text.h"
#include "config/empty_values.h"
#include "config/keys.h"
#include "config/leaf_rules.h"
#include "config/operator_claims.h"
#include "subject/account.h"
#include "subject/subject.h"

namespace martlet::config {
namespace {

std::string FinishGivenMappings(std::string_view account, std::vector<MappingOptions>& mappings) {
  for (MappingOptions& mapping : mappings) {
    const std::string wrong = FinishMapping(account, mapping);
    if (!wrong.empty())
      return "Error adding mapping for " + base::GoQuote(mapping.source) + " : " + wrong;
  }
  return {};
}

// What the keys of a file cannot express.
std::string CheckGivenAccount(const AccountOptions& account) {
  if (!account.jetstream_tiers.empty()) return "jetstream_tiers are only for accounts from a JWT";
  const std::string& trace = account.trace_destination;
  if (!trace.empty() && (!IsValidSubject(trace) || subject::HasWildcard(trace))) {
    return "trace_destination must be a subject without wildcards";
  }
  if (account.trace_sampling < 1 || account.trace_sampling > 100)
    return "trace_sampling must be 1 to 100";
  for (const ExportOptions& item : account.exports) {
    if (item.token_required) return "token_required is only for accounts from a JWT";
    if (item.latency_sampling < 0 || item.latency_sampling > 100)
      return "latency_sampling must be 0 to 100";
    if (!item.is_service && (!item.latency_subject.empty() || item.allow_trace ||
                             item.response != ExportOptions::Response::kSingleton ||
                             item.response_threshold.count() != 0)) {
      return "response, latency and allow_trace of an export are only for services";
    }
  }
  for (const ImportOptions& item : account.imports) {
    if (item.is_service && item.allow_trace) return "allow_trace of an import is only for streams";
  }
  return {};
}

std::string FinishGivenAccounts(Config& config) {
  AccessOptions& access = config.options.access;
  std::string wrong = FinishGivenMappings(subject::kGlobalAccountName, access.mappings);
  if (!wrong.empty()) return wrong;
  for (AccountOptions& given : access.accounts) {
    wrong = CheckGivenAccount(given);
    if (wrong.empty()) wrong = FinishGivenMappings(given.name, given.mappings);
    if (!wrong.empty()) return "account " + base::GoQuote(given.name) + ": " + wrong;
    Account& account = config.accounts.emplace_back();
    account.name = given.name;
    account.exports = given.exports;
    for (const ImportOptions& item : given.imports) account.imports.push_back({item, {}});
  }
  if (std::vector<std::string> errors = FinishAccounts(config); !errors.empty())
    return errors.front();
  for (size_t i = 0; i < access.accounts.size(); ++i) {
    Account& account = config.accounts[i];
    access.accounts[i].exports = std::move(account.exports);
    access.accounts[i].imports = {account.imports.begin(), account.imports.end()};
  }
  return {};
}

std::string FinishGivenOperators(Config& config) {
  Options& options = config.options;
  if (options.access.operators.empty()) return {};
  for (TrustedOperator& one : options.access.operators) {
    if (one.jwt.empty()) continue;
    absl::StatusOr<OperatorClaims> claims = DecodeOperator(one.jwt);
    if (!claims.ok())
      return "error parsing operator JWT: " + std::string(claims.status().message());
    one = std::move(claims->trusted);
    config.operators.push_back(one);
  }
  if (options.system_account != Options().system_account)
    config.system_account = options.system_account;
  config.pinned_accounts = options.access.pinned_accounts;
  FinishOperators(config);
  if (!config.no_system_account && !config.system_account.empty()) {
    options.system_account = config.system_account;
  }
  options.access.pinned_accounts = config.pinned_accounts;
  return {};
}

}  // namespace

std::string FinishGiven(Config& config) {
  if (std::string empty = CheckEmptyOptions(config.options); !empty.empty()) return empty;
  config.no_system_account = config.options.system_account.empty();
  if (config.options.gateway.tls.enabled) config.options.gateway.tls.verify = true;
  if (config.options.gateway.auth_timeout.count() <= 0) {
    return "gateway.auth_timeout must be greater than 0";
  }
  FinishLeafNodes(config.options.leafnodes);
  const std::string wrong = FinishGivenAccounts(config);
  return wrong.empty() ? FinishGivenOperators(config) : wrong;
}

}  // namespace martlet::config
