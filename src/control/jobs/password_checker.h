// The passwords of clients that the configuration contains as bcrypt hashes.
#pragma once

#include <string>

#include "auth/password_queue.h"
#include "base/timer_wheel.h"
#include "control/jobs/worker.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "session/login/client_login.h"

namespace martlet::control {

/// Compares passwords on its own threads, in the order set by PasswordQueue, and sends the results
/// to the shards.
///
/// Ownership:  borrows the control shard's loop, timers and outbox.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed().
class PasswordChecker {
 public:
  PasswordChecker(io::Loop& loop, const base::TimerWheel& timers, delivery::ShardOutbox& outbox);

  /// Takes ownership of the question in the record.
  void Ask(const session::CheckPasswordRecord& record);
  /// No answers are sent after this.
  void Close();
  bool closed() const { return closing_ && !ready_.in_flight(); }

 private:
  struct Result {
    std::string key;
    bool right = false;
  };

  static Result Compare(const auth::PasswordQueue::Comparison& comparison);
  void StartMore();
  void OnReady(const io::Completion& done);
  void Answer(const auth::PasswordQueue::Asker& asker, bool right);

  io::Loop& loop_;
  const base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  const size_t threads_max_;
  auth::PasswordQueue queue_;
  Worker<auth::PasswordQueue::Comparison, Result> worker_;
  size_t in_work_ = 0;
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&PasswordChecker::OnReady>(this);
};

}  // namespace martlet::control
