// A full or cache resolver at work: the requests of operators, and look-ups between servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "control/account/store_sync.h"
#include "delivery/accounts.h"
#include "session/server_settings.h"

namespace martlet::control {

/// Thread: the control shard's.
/// Bound:  that of StoreThread. Beyond it, updates are refused and other requests get no answer.
/// Source: reference DirAccResolver and CacheDirAccResolver.
class StoreRequests {
 public:
  StoreRequests(io::Loop& loop, std::unique_ptr<resolver::Store> store, AccountLookups& accounts,
                ResolverSender& sender, base::TimerWheel& timers, base::Log& log,
                const session::ServerSettings& settings, const delivery::Accounts& names,
                std::span<const delivery::ShardStats* const> stats);
  ~StoreRequests() { expiry_timer_.Disarm(); }
  StoreRequests(const StoreRequests&) = delete;
  StoreRequests& operator=(const StoreRequests&) = delete;

  void HoldLogins() { sync_.HoldLogins(); }
  void OnBatch(shard::ResolverBatch& batch);
  /// For AccountLookups: from the directory, else from other servers.
  void Fetch(const std::string& account);
  void OnRemotes(size_t remotes);
  /// Reads the directory again, and adds `preloaded`.
  void Reload(const std::vector<TrustedOperator>& operators,
              std::vector<resolver::AccountJwt> preloaded);
  /// Reads the whole directory, after an upgrade that has interrupted a job.
  void CatchUp();
  const resolver::Store* idle_store() const { return store_.idle_store(); }
  void Close();
  bool closed() const { return store_.closed(); }

 private:
  void OnRequest(shard::ResolverMessage request);
  void Update(shard::ResolverMessage request);
  void Push(resolver::AccountJwt jwt, const std::string& reply);
  void Delete(shard::ResolverMessage request);
  void List(const std::string& reply);
  void Lend(const std::string& account, const std::string& reply);
  // The other servers that share the system account, through routes, links or gateways.
  size_t CountPeers() const;
  void AskOthers(const std::string& account);
  void OnFetched(shard::ResolverMessage answer);
  StoreThread::Then Respond(std::string reply, ResolverSender::Result result);
  void OnExpiryTimer();

  AccountLookups& accounts_;
  ResolverSender& sender_;
  base::TimerWheel& timers_;
  const delivery::Accounts& names_;
  const std::span<const delivery::ShardStats* const> stats_;
  const bool is_cache_;
  const bool allows_delete_;
  const std::string system_account_;
  const std::string inbox_;
  const std::string update_words_;  // with which answers begin
  const uint64_t expiry_ms_;        // 0: files stay
  size_t remotes_ = 0;
  size_t linked_servers_ = 0;
  StoreThread store_;
  StoreSync sync_;
  base::Timer expiry_timer_ = base::Timer::Bind<&StoreRequests::OnExpiryTimer>(this);
};

}  // namespace martlet::control
