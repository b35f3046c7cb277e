// The passwords of clients that the configuration contains as bcrypt hashes.
#pragma once

#include "auth/password_queue.h"
#include "control/jobs/password_threads.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "session/login/client_login.h"

namespace martlet::control {

/// Has the passwords of clients and leaf nodes compared, and sends the results to the shards.
///
/// Ownership:  borrows the control shard's loop and outbox.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed().
class PasswordChecker {
 public:
  PasswordChecker(io::Loop& loop, delivery::ShardOutbox& outbox);

  /// Takes ownership of the question in the record.
  void Ask(const session::CheckPasswordRecord& record);
  /// No answers are sent after this.
  void Close();
  bool closed() const { return closing_ && !ready_.in_flight(); }

 private:
  void OnReady(const io::Completion& done);
  void Send(const auth::PasswordQueue::Answer& answer);

  io::Loop& loop_;
  delivery::ShardOutbox& outbox_;
  PasswordThreads threads_;
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&PasswordChecker::OnReady>(this);
};

}  // namespace martlet::control
