// Brings accounts of operator mode into the catalog, and finds those that are missing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/timer_wheel.h"
#include "control/account/account_rollout.h"
#include "resolver/store.h"
#include "session/account_lookup.h"

namespace martlet::control {

/// All questions about one account share one fetch. A shard has its answer when it has the account,
/// and the accounts from which that imports have been found or not. Missing exporters and a missing
/// system account are fetched again at growing intervals.
///
/// Thread: the control shard's.
/// Bound:  kFetchesMax accounts and kAskersMax questions; further ones fail at once. It remembers
///         unresolved and deleted accounts only if they have streams.
class AccountLookups {
 public:
  static constexpr size_t kFetchesMax = 1024;
  static constexpr size_t kAskersMax = 65536;
  /// Begins a fetch, which ends with Finish() or after the timeout.
  using Fetch = std::function<void(const std::string& account)>;

  AccountLookups(AccountRollout& rollout, base::TimerWheel& timers, delivery::ShardOutbox& outbox,
                 base::Log& log, const Options& options, Fetch fetch);
  ~AccountLookups() { Close(); }
  AccountLookups(const AccountLookups&) = delete;
  AccountLookups& operator=(const AccountLookups&) = delete;

  static uint64_t TimeoutMs(const ResolverOptions& options);

  /// Looks for what the accounts of the start are missing.
  void Open();
  void Close();
  void Ask(const session::AccountLookupRecord& record);
  /// Questions with AccountLookup::awaits_sync wait from the one call to the other.
  void HoldLogins() { holds_logins_ = true; }
  void ReleaseLogins();
  bool holds_logins() const { return holds_logins_; }
  /// `error` counts only if there is no such account in the catalog.
  void Finish(const std::string& account, std::string_view error);
  bool IsFetching(std::string_view account) const { return pending_.contains(account); }
  /// For a fetch that asks other servers. CountAnswer() is true for the last of them.
  void AwaitAnswers(std::string_view account, size_t servers);
  bool CountAnswer(std::string_view account);
  /// Another server has appeared, which may have what is missing.
  void RetrySoon();

  // Changes take effect with Commit().
  /// Refuses a JWT that is older than the present one, or not valid yet.
  absl::Status Admit(resolver::AccountJwt jwt);
  void Apply(resolver::News news);
  /// Removes the accounts whose signers are not among `operators`.
  void Trust(const std::vector<TrustedOperator>& operators);
  /// `done` is called when the shards have the changes.
  void Commit(std::function<void()> done = {});

  /// `has_streams` tells whether this server keeps streams of an account.
  void WatchStreams(std::function<bool(const std::string& account)> has_streams) {
    has_streams_ = std::move(has_streams);
  }
  /// It is missing on purpose, until it is admitted again.
  void NoteDeleted(const std::string& account);
  /// The accounts with streams whose last lookup has failed, except the deleted ones.
  const std::set<std::string, std::less<>>& unresolved() const { return unresolved_; }

  const std::set<std::string, std::less<>>& deleted() const { return deleted_; }
  /// Those of the binary before an upgrade.
  void RestoreDeleted(const std::vector<std::string>& accounts) {
    deleted_.insert(accounts.begin(), accounts.end());
  }

  resolver::Operators operators() const { return operators_; }
  accounts::Catalog& catalog() { return rollout_.catalog(); }
  /// As of the last Commit(). Null: the server has no JWT of it.
  const auth::AccountClaims* ClaimsOf(std::string_view account);

 private:
  using Askers = std::vector<std::unique_ptr<session::AccountLookup>>;
  struct Pending {
    Askers askers;
    uint64_t due_ms = 0;
    size_t answers_missing = 0;
    bool has_account = false;  // it waits for exporters
    bool is_retry = false;
  };

  void Begin(const std::string& account, Pending pending);
  void Answer(Askers askers, std::string_view error);
  void NoteFailure(const std::string& account);
  void WantExporters(const AccountOptions& options);
  bool AwaitsExporters(const std::string& account);
  void AnswerComplete();
  void OnDueTimer();
  void OnRetryTimer();

  AccountRollout& rollout_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  base::Log& log_;
  const Fetch fetch_;
  const std::string system_account_;
  const uint64_t timeout_ms_;
  std::vector<TrustedOperator> operators_;
  std::map<std::string, Pending, std::less<>> pending_;
  Askers held_;
  bool holds_logins_ = false;
  size_t askers_ = 0;
  std::vector<std::string> newly_wanted_;
  std::set<std::string, std::less<>> missing_;
  std::function<bool(const std::string&)> has_streams_;
  std::set<std::string, std::less<>> unresolved_;
  std::set<std::string, std::less<>> deleted_;
  std::string retried_last_;
  uint64_t retry_ms_ = 0;
  bool is_closed_ = false;
  base::Timer due_timer_ = base::Timer::Bind<&AccountLookups::OnDueTimer>(this);
  base::Timer retry_timer_ = base::Timer::Bind<&AccountLookups::OnRetryTimer>(this);
};

/// Unix seconds.
int64_t SecondsNow();

}  // namespace martlet::control
