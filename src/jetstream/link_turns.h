// Lets the senders that wait for a route, a gateway or a leaf link take turns.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/timer_wheel.h"
#include "jetstream/interest.h"
#include "jetstream/timer.h"

namespace martlet::jetstream {

/// A consumer, or the answer to a direct get, that has had to wait for a link.
struct LinkSender {
  struct Place {
    int64_t credit = 0;  // while it is positive, the sender may send one more message
    bool is_queued = false;
  };

  Timers& timers;
  Timer& wake;                            // fires when it has got credit
  std::map<uint64_t, Place> places = {};  // by link
};

/// A link has a queue of senders from when one finds it full. In each millisecond in which it is
/// not full, the first ones get credit. The amount grows while the link keeps up, and the queue
/// ends once no link would be that fast.
///
/// Thread: that of the engine.
/// Bound:  one entry for each sender and link.
class LinkTurns {
 public:
  /// A waiting sender looks again after this, since its subscriber may have left that link.
  static constexpr uint64_t kRecheckMs = 250;

  LinkTurns(Interest& interest, base::TimerWheel& timers) : interest_(interest), timers_(timers) {}

  /// False: Admit() would agree.
  bool is_needed() const { return !queues_.empty() || interest_.has_full_links(); }
  /// Whether the message may be sent now. If not, the sender is in the link's queue. `is_ahead`
  /// keeps it from sending over any link.
  bool Admit(const std::shared_ptr<LinkSender>& sender, AccountId account, std::string_view subject,
             int64_t bytes, bool is_ahead);

 private:
  static constexpr int64_t kRateMin = 128 << 10;  // bytes in a millisecond
  static constexpr int64_t kRateMax = 8 << 20;
  static constexpr int64_t kCreditMin = 64 << 10;

  struct Waiter {
    std::weak_ptr<LinkSender> sender;
    int64_t bytes = 0;
    AccountId account = 0;
    std::string subject;
  };
  struct Queue {
    std::deque<Waiter> waiters;
    Waiter last;  // that has got credit; its subject shows the load while nobody waits
    int64_t rate = kRateMin;
    int64_t balance = 0;
  };

  void OnTimer();
  /// False: the queue has ended.
  bool Serve(uint64_t link, Queue& queue);
  static void WakeFirst(uint64_t link, Queue& queue, int64_t credit);

  Interest& interest_;
  base::TimerWheel& timers_;
  std::map<uint64_t, Queue> queues_;
  base::Timer timer_ = base::Timer::Bind<&LinkTurns::OnTimer>(this);
};

}  // namespace martlet::jetstream
