// Loads the accounts of operator mode before the shards start.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "accounts/catalog.h"
#include "base/log.h"
#include "control/account/url_source.h"
#include "handover/fields.h"
#include "resolver/store.h"

namespace martlet::control {

/// JWTs by account. They are taken out of the options, which are copied often.
using Preload = std::map<std::string, std::string>;

/// Where accounts come from while the server runs. All empty: from nowhere.
struct AccountSources {
  std::unique_ptr<resolver::Store> store;
  std::shared_ptr<const UrlSource> url;
  Preload not_valid_yet;  // of a memory resolver
  // After an upgrade:
  bool needs_scan = false;           // the store does not know its directory yet
  std::vector<std::string> deleted;  // AccountLookups::deleted()
};

/// Blocks. An error stops the start.
///
/// Source: reference NewServer, configureResolver and Start.
absl::StatusOr<AccountSources> LoadAccounts(const Options& options, Preload preload,
                                            accounts::Catalog& catalog, base::Log& log);

/// In its place after an upgrade: takes the accounts that AccountResolver::Export() has written. It
/// fetches nothing, reads no JWT from the directory, and checks no signature.
absl::StatusOr<AccountSources> ResumeAccounts(const Options& options, handover::Reader& in,
                                              accounts::Catalog& catalog, base::Log& log);

void LogOperators(const Options& options, base::Log& log);
/// Does nothing for an operator that never expires.
void WarnOfExpiry(const TrustedOperator& trusted, base::Log& log);
/// For a file in the resolver's directory that is not ok().
std::string SkippedFileLine(const resolver::AccountJwt& jwt);

}  // namespace martlet::control
