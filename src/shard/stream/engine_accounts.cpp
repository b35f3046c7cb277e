#include "shard/stream/engine_accounts.h"

#include <optional>
#include <string_view>

#include "accounts/stream_access.h"
#include "delivery/accounts.h"
#include "shard/stream/stream_interest.h"

namespace martlet::shard {

// An expired account has no clients, but its streams go on: a renewal must find them as they were.
void EngineAccounts::Set(jetstream::Engine& engine, subject::AccountId id, bool serves) {
  const Options& options = context_.settings->options;
  const accounts::Version* const account = context_.versions.Find(id);
  if (account != nullptr) finder_.OnKnown(account->name());
  if (!serves || account == nullptr || account->name() == options.system_account) {
    return engine.RemoveAccount(id);
  }
  const jetstream::AccountLimits* const limits = accounts::StreamLimits(*account, options);
  // A refusal from here would overtake the answer of the JetStream that it uses.
  const bool uses_other = ImportsService(account, "$JS.API.>") ||
                          accounts::IsDomainElsewhere(account, options, "") ||
                          accounts::IsDomainElsewhere(account, options, options.jetstream.domain);
  engine.SetAccount({.id = id,
                     .name = account->name(),
                     .limits = limits,
                     .tiers = &account->options().jetstream_tiers,
                     .has_api = limits != nullptr || !uses_other,
                     .is_resolved = account->claims() != nullptr,
                     .title = account->claims() != nullptr
                                  ? std::string_view(account->claims()->name)
                                  : std::string_view()});
}

void EngineAccounts::SetAll(jetstream::Engine& engine, bool serves) {
  context_.versions.ForEach(
      [&](const accounts::Version& account) { Set(engine, account.id, serves); });
}

bool EngineAccounts::Want(const std::string& name, bool has_streams) {
  if (context_.settings->options.access.operators.empty() || name == subject::kGlobalAccountName)
    return false;
  // The system account is known and has no JetStream.
  const std::optional<subject::AccountId> id = context_.accounts.Find(name);
  if (id && context_.versions.Find(*id) != nullptr) return false;
  finder_.Want(name, has_streams);
  return true;
}

}  // namespace martlet::shard
