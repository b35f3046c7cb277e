// Publishes the number of connections of each account.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "control/monitoring/inquiries.h"
#include "handover/fields.h"

namespace martlet::control {

/// An event has the sums over all connections of its account, so one walk serves all accounts that
/// have changed, at most every kGapMs. Those with clients are repeated every kRepeatMs.
///
/// Thread: the control shard's.
/// Source: docs/internals/spec/monitoring-and-logs.md section 5; reference accConnsUpdate.
class AccountEvents final : private Asker {
 public:
  static constexpr uint64_t kGapMs = 250;
  static constexpr uint64_t kRepeatMs = 30'000;
  using Publish = std::function<void(const std::string& account, const monitor::Summary&,
                                     const monitor::ServerSnapshot&)>;

  AccountEvents(Inquiries& inquiries, base::TimerWheel& timers, Publish publish)
      : inquiries_(inquiries), timers_(timers), publish_(std::move(publish)) {}
  ~AccountEvents() { Stop(); }
  AccountEvents(const AccountEvents&) = delete;
  AccountEvents& operator=(const AccountEvents&) = delete;

  /// Begins the repetitions, unless it has.
  void Start();
  void Stop();
  /// The account has set `clients_changed`, and so sends no further notice until that is cleared.
  void OnChanged(delivery::Account& account);

  /// For an upgrade: begins no more walks. The next binary publishes what is due.
  void Suspend() { is_suspended_ = true; }
  void Resume() {
    is_suspended_ = false;
    Walk();
  }
  bool is_idle() const { return !walks_; }
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  void Walk();
  void OnRepeatTimer();
  void Respond(http::Response response) override;

  Inquiries& inquiries_;
  base::TimerWheel& timers_;
  const Publish publish_;
  std::set<delivery::Account*> changed_;
  std::set<std::string> due_;  // until a walk has succeeded
  bool repeats_ = false;       // the next walk is for all accounts with clients
  bool walks_ = false;
  bool is_suspended_ = false;
  base::Timer gap_timer_ = base::Timer::Bind<&AccountEvents::Walk>(this);
  base::Timer repeat_timer_ = base::Timer::Bind<&AccountEvents::OnRepeatTimer>(this);
};

}  // namespace martlet::control
