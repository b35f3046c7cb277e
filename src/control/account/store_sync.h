// Keeps the store of a resolver equal to those of other servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "control/account/resolver_sender.h"
#include "control/account/store_thread.h"
#include "resolver/first_exchange.h"

namespace martlet::control {

/// A server sends its hash to one other server. If that has another hash, it answers with all its
/// JWTs, one in each message. An empty message ends the answer.
///
/// A full resolver asks at its interval, and at once when another server appears: then at growing
/// intervals, because the first server that answers may have been away too. A cache asks only
/// then, and takes only the accounts that it has.
///
/// While logins wait for the first exchange, answers come to a second inbox. A server whose own
/// logins wait ends its answer to such an inbox with `?` in place of the empty message.
///
/// Thread: the control shard's.
/// Bound:  kPacksMax answers at a time; further requests get none.
/// Source: reference DirAccResolver.Start.
class StoreSync {
 public:
  static constexpr size_t kPacksMax = 32;

  /// Answers come to subjects with the prefix `inbox`.
  StoreSync(StoreThread& store, AccountLookups& accounts, ResolverSender& sender,
            base::TimerWheel& timers, base::Log& log, const ResolverOptions& options,
            const std::string& inbox);
  ~StoreSync() { Close(); }
  StoreSync(const StoreSync&) = delete;
  StoreSync& operator=(const StoreSync&) = delete;

  bool IsInbox(std::string_view subject) const {
    return subject == inbox_ || subject == first_inbox_;
  }
  /// After a start: holds logins for as long as resolver::FirstExchange says.
  void HoldLogins();
  /// A server has appeared, or may have news.
  void Hurry();
  /// Messages were lost.
  void OnGap();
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
    bool tells_of_wait = false;  // as of the request, because its first pieces are that old
  };

  void Ask();
  void Merge();
  void Continue(Pack pack);
  void SendEnd(const Pack& pack);
  void OnPackTimer();
  void OnBeginTimer();
  void OnHoldTimer();
  void ReleaseIfOver();
  void Release();
  bool IsNeeded(std::string_view line);

  StoreThread& store_;
  AccountLookups& accounts_;
  ResolverSender& sender_;
  base::TimerWheel& timers_;
  base::Log& log_;
  const bool is_cache_;
  const uint64_t interval_ms_;
  const std::string inbox_;
  const std::string first_inbox_;
  std::optional<resolver::FirstExchange> first_;  // nothing: it is over, or there is none
  uint64_t pause_ms_;
  uint64_t busy_until_ms_ = 0;  // an answer is arriving
  int cache_rounds_ = 0;        // that are left
  std::string answers_;
  size_t packs_ = 0;
  std::vector<Pack> paused_;
  base::Timer ask_timer_ = base::Timer::Bind<&StoreSync::Ask>(this);
  base::Timer pack_timer_ = base::Timer::Bind<&StoreSync::OnPackTimer>(this);
  base::Timer begin_timer_ = base::Timer::Bind<&StoreSync::OnBeginTimer>(this);
  base::Timer hold_timer_ = base::Timer::Bind<&StoreSync::OnHoldTimer>(this);
};

}  // namespace martlet::control
