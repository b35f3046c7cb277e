// Lets servers with JetStream look up the accounts that only other servers have fetched.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/timer_wheel.h"
#include "session/account_lookup.h"
#include "session/system/service.h"
#include "shard/stream/account_finder.h"

namespace martlet::shard {

/// With a URL or cache resolver, JetStream subscribes to its API only in the accounts that its
/// server has asked for, so it would never hear the first request from elsewhere. Such a server
/// listens for hints in the system account. The others send one for each account in which they miss
/// that subscription. A hint is only a name; the JWT comes from the listener's own resolver.
///
/// Thread: its shard's. Shard 0 listens and repeats hints; any shard lets its logins wait.
/// Bound:  kScanned accounts are checked in a second. A login waits for kLoginWaitMs.
class AccountHints final : public session::Service {
 public:
  static constexpr size_t kScanned = 256;
  static constexpr uint64_t kLoginWaitMs = 500;

  using ResumeLogin = std::function<void(const session::AccountLookup&)>;

  AccountHints(session::ShardContext& context, ResumeLogin resume_login);
  ~AccountHints() override { Close(); }

  /// For shard 0. Does nothing without an operator, or without routes and gateways.
  void Open();
  void Close();
  /// Takes each answer to a shard with clients. A login resumes when its first request would reach
  /// JetStream, which is usually during the call.
  void OnAccountLookedUp(const session::AccountLookup& lookup);

  void OnMessage(const delivery::Subscription& subscription, const delivery::Message& message,
                 const delivery::Source& source) override;
  void Work() override;

 private:
  struct Login {
    session::AccountLookup lookup;
    subject::AccountId account = 0;
    uint64_t until_ms = 0;
  };
  struct Backoff {
    uint64_t due_ms = 0;
    uint64_t pause_ms = 0;
  };

  /// For each cluster that has a listener, the prefix of its API.
  std::vector<std::string> ListenerApis();
  bool HasApi(subject::AccountId account, const std::string& api);
  bool NeedsHint(subject::AccountId account, const std::vector<std::string>& apis);
  void QueueHint(subject::AccountId account);
  void OnScanTimer();
  void OnLoginTimer();

  const ResumeLogin resume_login_;
  AccountFinder finder_{context_};
  std::vector<std::string> to_send_;
  std::vector<std::string> received_;
  std::map<subject::AccountId, Backoff> hinted_;
  std::deque<Login> logins_;
  std::vector<subject::AccountId> unscanned_;
  base::Timer scan_timer_ = base::Timer::Bind<&AccountHints::OnScanTimer>(this);
  base::Timer login_timer_ = base::Timer::Bind<&AccountHints::OnLoginTimer>(this);
};

}  // namespace martlet::shard
