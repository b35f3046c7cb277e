// Whether an account has JetStream, and where. Pure.
#pragma once

#include <algorithm>
#include <string_view>

#include "accounts/version.h"

namespace martlet::accounts {

/// The limits of an account; null: it has no JetStream. Without other accounts than the system
/// account, the global one has it without asking. Borrows from the version.
inline const AccountJetStreamOptions* StreamLimits(const Version& account, const Options& options) {
  static const AccountJetStreamOptions kUnlimited;
  if (account.name() == options.system_account) return nullptr;
  if (const auto& own = account.options().jetstream) return &*own;
  if (!account.options().jetstream_tiers.empty()) return &kUnlimited;
  const bool is_alone =
      account.id == subject::kGlobalAccount && options.access.operators.empty() &&
      std::ranges::all_of(options.access.accounts, [&](const AccountOptions& one) {
        return one.name == options.system_account;
      });
  return is_alone ? &kUnlimited : nullptr;
}

/// Whether this server runs JetStream only for other accounts, and `default_js_domain` gives this
/// one that domain. Then it means a JetStream behind a link, even if the own one has the same name.
/// `account` may be null.
inline bool IsDomainElsewhere(const Version* account, const Options& options,
                              std::string_view domain) {
  if (account == nullptr || !options.jetstream.enabled) return false;
  const auto found = options.default_js_domains.find(account->name());
  return found != options.default_js_domains.end() && found->second == domain &&
         StreamLimits(*account, options) == nullptr;
}

}  // namespace martlet::accounts
