// The resolver of operator mode while the server runs.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "control/account/resolver_start.h"
#include "control/account/store_requests.h"

namespace martlet::control {

/// A memory resolver has its accounts in the catalog alone, and a URL resolver adds them there as
/// they are asked for. Both take updates of accounts that they have. The other two kinds are a
/// StoreRequests.
///
/// Thread: the control shard's.
/// Bound:  kUrlThreads requests to a URL run at a time, and AccountLookups::kFetchesMax may wait.
class AccountResolver {
 public:
  static constexpr size_t kUrlThreads = 64;  // each starts when it is first needed

  /// What a reload has to apply.
  struct Plan {
    std::vector<resolver::AccountJwt> preloaded;  // that differ from the present ones
    std::vector<std::string> listed;              // all usable ones, sorted
    std::vector<std::string> warnings;
    std::shared_ptr<const UrlSource> url;
  };

  AccountResolver(AccountSources sources, shard::Shared& shared, io::Loop& loop,
                  base::TimerWheel& timers, delivery::ShardOutbox& outbox, AccountRollout& rollout,
                  ResolverSender::Envelope envelope);

  /// `takes_over`: the binary before an upgrade has handed its accounts over.
  void Open(bool takes_over);
  void OnLookup(const session::AccountLookupRecord& record) { accounts_.Ask(record); }
  void OnRecord(const shard::ResolverRecord& record);
  void OnRemotes(size_t remotes);
  AccountLookups& lookups() { return accounts_; }

  /// Changes nothing. An error refuses the reload.
  absl::StatusOr<Plan> Prepare(const Options& options, const Preload& preload);
  void Reload(const Options& options, Plan plan);

  /// Whether no change of an account is on its way through the directory. Look-ups do not count:
  /// whoever waits for one asks again after an upgrade.
  bool is_idle() const { return store_ == nullptr || store_->idle_store() != nullptr; }
  /// One group, for ResumeAccounts().
  void Export(handover::Writer& out);

  void Close();
  bool closed() const;

 private:
  void Fetch(const std::string& account);
  void FetchUrl(const std::string& account);
  void Take(const std::string& account, resolver::AccountJwt jwt);
  void Update(const shard::ResolverMessage& request);
  void ReloadMemory(Plan& plan);

  base::Log& log_;
  const uint64_t timeout_ms_;
  ResolverSender sender_;
  AccountLookups accounts_;
  Preload not_valid_yet_;
  std::shared_ptr<const UrlSource> url_;
  std::unique_ptr<JobThreads> url_jobs_;  // null: it is no URL resolver
  std::unique_ptr<StoreRequests> store_;  // null: it has no directory
  size_t remotes_ = 0;
  const bool needs_scan_;
  const bool expects_peers_;
  bool is_closed_ = false;
};

}  // namespace martlet::control
