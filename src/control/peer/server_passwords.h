// The passwords of routes or gateways that the configuration contains as bcrypt hashes.
#pragma once

#include <optional>
#include <vector>

#include "cluster/events.h"
#include "control/jobs/password_threads.h"
#include "control/peer/links.h"

namespace martlet::control {

/// Performs the CheckPassword actions of one port. A check is dropped without an answer when its
/// link ends, or gets another check.
///
/// Thread: the control shard's.
/// Bound:  that of the port's links.
class ServerPasswords {
 public:
  ServerPasswords();

  /// Returns the answer if it is known already.
  std::optional<cluster::PasswordChecked> Ask(cluster::CheckPassword check, Links& links);
  /// Readable when TakeAnswers() has work.
  int ready_fd() const { return threads_.ready_fd(); }
  std::vector<cluster::PasswordChecked> TakeAnswers();

 private:
  PasswordThreads threads_;
};

}  // namespace martlet::control
