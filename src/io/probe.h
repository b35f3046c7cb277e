// Detects what the io_uring of this kernel supports.
#pragma once

#include <string>

#include "io/uring_compat.h"

namespace martlet::io {

/// Limits the features that a ring uses. Tests simulate older kernels with this.
struct FeatureLimits {
  bool deferred_task_work = true;
  bool multishot_receive = true;
  bool ring_messages = true;
  bool receive_cap = true;
  bool min_wait = true;
  bool busy_poll = true;
};

/// The modes in which a ring runs.
///
/// Kernel version numbers are unreliable, because distributions backport features. So a mode
/// without an opcode of its own is detected by another opcode of the same release.
struct Features {
  bool deferred_task_work = false;  // completions are posted only when the owner enters the kernel
  bool task_work_flag = false;      // the ring shows when an enter would bring completions
  bool registered_ring = false;     // the ring is identified by index, not by descriptor
  bool multishot_receive = false;
  bool ring_messages = false;
  bool skip_success = false;  // completions that nobody needs can be suppressed
  bool receive_cap = false;   // the bytes of a multishot receive can be limited
  bool min_wait = false;      // a wait can have a minimum time, to collect completions

  /// For the log line at start: `multishot receive, ring-message wake-ups, deferred task work`, and
  /// for each missing mode the kernel release that introduced it.
  std::string Describe() const;
};

/// Opens `ring` with the best set-up flags that the kernel accepts, and fills `features`. Returns
/// 0, or -errno if nothing was opened. -ENOTSUP means that the kernel's io_uring is too old.
int OpenRing(unsigned submission_entries, unsigned completion_entries, const FeatureLimits& limits,
             io_uring* ring, Features* features);

}  // namespace martlet::io
