// Keeps the store of a resolver equal to those of other servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "control/account/resolver_sender.h"
#include "control/account/store_thread.h"

namespace martlet::control {

/// A server sends its hash to one other server. If that has another hash, it answers with all its
/// JWTs, one in each message. An empty message ends the answer.
///
/// A full resolver asks at its interval, and at once when another server appears: then at growing
/// intervals, because the first server that answers may have been away too. A cache asks only
/// then, and takes only the accounts that it has.
///
/// Thread: the control shard's.
/// Bound:  kPacksMax answers at a time; further requests get none.
/// Source: reference DirAccResolver.Start.
class StoreSync {
 public:
  static constexpr size_t kPacksMax = 32;

  /// Answers come to the subject `inbox`.
  StoreSync(StoreThread& store, AccountLookups& accounts, ResolverSender& sender,
            base::TimerWheel& timers, base::Log& log, const ResolverOptions& options,
            std::string inbox);
  ~StoreSync() { Close(); }
  StoreSync(const StoreSync&) = delete;
  StoreSync& operator=(const StoreSync&) = delete;

  const std::string& inbox() const { return inbox_; }
  /// A server has appeared, or messages were lost.
  void Hurry();
  void OnRequest(const shard::ResolverMessage& request);
  /// Collects the message for MergeAnswers().
  void OnAnswer(const shard::ResolverMessage& answer);
  void MergeAnswers();
  void Close();

 private:
  struct Pack {
    std::string reply;
    std::string cursor;
    bool is_for_server = false;
  };

  void Ask();
  void Continue(Pack pack);
  void OnPackTimer();
  bool IsNeeded(std::string_view line);

  StoreThread& store_;
  AccountLookups& accounts_;
  ResolverSender& sender_;
  base::TimerWheel& timers_;
  base::Log& log_;
  const bool is_cache_;
  const uint64_t interval_ms_;
  const std::string inbox_;
  uint64_t pause_ms_;
  uint64_t busy_until_ms_ = 0;  // an answer is arriving
  int cache_rounds_ = 0;        // that are left
  std::string answers_;
  size_t packs_ = 0;
  std::vector<Pack> paused_;
  base::Timer ask_timer_ = base::Timer::Bind<&StoreSync::Ask>(this);
  base::Timer pack_timer_ = base::Timer::Bind<&StoreSync::OnPackTimer>(this);
};

}  // namespace martlet::control
