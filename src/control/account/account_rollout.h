// Sends new versions of accounts to the shards.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "base/timer_wheel.h"
#include "delivery/shard_outbox.h"
#include "shard/shard.h"

namespace martlet::control {

/// Rolls out what has changed in the catalog, also when an account or an activation expires.
///
/// Thread: the control shard's.
class AccountRollout {
 public:
  /// A stream shard that waits for its disk must not hold up logins.
  static constexpr uint64_t kWaitMs = 1000;

  AccountRollout(shard::Shared& shared, base::TimerWheel& timers, delivery::ShardOutbox& outbox);
  ~AccountRollout();
  AccountRollout(const AccountRollout&) = delete;
  AccountRollout& operator=(const AccountRollout&) = delete;

  accounts::Catalog& catalog() { return shared_.catalog; }
  /// Sends the changes, ahead of any record that the caller sends afterwards. `done` is called when
  /// all shards have them, or after kWaitMs; at once if nothing is under way.
  void Flush(std::function<void()> done = {});
  void OnTaken(unsigned shard);
  /// Before the shards are told to stop.
  void Close();

 private:
  struct Waiter {
    uint64_t batch;
    uint64_t due_ms;
    std::function<void()> done;
  };

  void OnExpiry() { Flush(); }
  void CallWaiters();

  shard::Shared& shared_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  uint64_t sent_ = 0;
  std::vector<uint64_t> taken_;  // batches, by shard
  std::deque<Waiter> waiters_;
  bool is_closed_ = false;
  base::Timer expiry_timer_ = base::Timer::Bind<&AccountRollout::OnExpiry>(this);
  base::Timer wait_timer_ = base::Timer::Bind<&AccountRollout::CallWaiters>(this);
};

}  // namespace martlet::control
