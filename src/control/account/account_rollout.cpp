#include "control/account/account_rollout.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/clock.h"

namespace martlet::control {

AccountRollout::AccountRollout(shard::Shared& shared, base::TimerWheel& timers,
                               delivery::ShardOutbox& outbox)
    : shared_(shared), timers_(timers), outbox_(outbox), taken_(shared.interconnect.shards()) {}

AccountRollout::~AccountRollout() { Close(); }

void AccountRollout::Close() {
  is_closed_ = true;
  expiry_timer_.Disarm();
  wait_timer_.Disarm();
  waiters_.clear();
}

void AccountRollout::Flush(std::function<void()> done) {
  if (is_closed_) return;
  const int64_t now_ms = base::UnixNanoseconds() / 1'000'000;
  const auto changes =
      std::make_shared<const accounts::Changes>(catalog().TakeChanges(now_ms / 1000));
  for (const std::string& line : catalog().TakeWarnings())
    shared_.log.Write(base::LogLevel::kWarning, line);
  if (!changes->empty()) {
    ++sent_;
    for (unsigned id = 0; id < taken_.size(); ++id) {
      outbox_.SendPlain(id, shard::AccountsRecord{.changes = new std::shared_ptr(changes)});
    }
  }
  // Timers count running time, and the wall clock may be set.
  constexpr int64_t kCheckSeconds = 10;
  if (const int64_t next = catalog().next_expiry(); next != 0) {
    const int64_t due_ms = std::min(next, now_ms / 1000 + kCheckSeconds) * 1000;
    timers_.Arm(expiry_timer_, static_cast<uint64_t>(std::max<int64_t>(due_ms - now_ms, 1)));
  }
  if (!done) return;
  waiters_.push_back({sent_, timers_.now() + kWaitMs, std::move(done)});
  CallWaiters();
}

void AccountRollout::OnTaken(unsigned shard) {
  ++taken_[shard];
  CallWaiters();
}

void AccountRollout::CallWaiters() {
  const uint64_t taken = std::ranges::min(taken_);
  while (!waiters_.empty()) {
    const Waiter& first = waiters_.front();
    if (first.batch > taken && first.due_ms > timers_.now())
      return timers_.Arm(wait_timer_, first.due_ms - timers_.now());
    const std::function<void()> done = std::move(waiters_.front().done);
    waiters_.pop_front();
    done();
  }
}

}  // namespace martlet::control
