// The threads that compare passwords with bcrypt hashes.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "auth/password_queue.h"
#include "control/jobs/worker.h"

namespace martlet::control {

/// Compares passwords in the order set by its PasswordQueue. The clients, the routes and the
/// gateways each have their own, so that a flood on one port does not delay the others.
///
/// Thread: the control shard's.
class PasswordThreads {
 public:
  /// `name` is that of the threads. `crowd_max`: see PasswordQueue.
  PasswordThreads(const char* name, size_t threads_max, Scheduling scheduling, size_t crowd_max);

  /// Returns true if the password is known to be right. Otherwise the answer comes later.
  bool Ask(auth::PasswordQueue::Question question);
  /// Readable when TakeAnswers() has work.
  int ready_fd() const { return worker_.ready_fd(); }
  std::vector<auth::PasswordQueue::Answer> TakeAnswers();

 private:
  struct Result {
    std::string key;
    bool right = false;
  };

  static Result Compare(const auth::PasswordQueue::Comparison& comparison);
  void StartMore();

  const size_t threads_max_;
  auth::PasswordQueue queue_;
  Worker<auth::PasswordQueue::Comparison, Result> worker_;
  size_t in_work_ = 0;
};

}  // namespace martlet::control
