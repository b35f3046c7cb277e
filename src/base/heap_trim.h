// Returns freed memory to the system.
#pragma once

namespace martlet::base {

/// Allocators keep freed memory for later allocations; this releases it. The cost depends on the
/// number of heap pages: 0.3 ms with a million subscriptions, 2 ms after they have been removed.
///
/// Thread: any. With mimalloc each thread has a heap of its own, and this trims the caller's.
void TrimHeap();

/// While it lives, pages go back to the system as they are freed. For freeing much in pieces, which
/// a later trim would return in one long pause. The setting is one for the process: another thread
/// that frees meanwhile gives its pages back at once too.
class ReturnPagesAtOnce {
 public:
  ReturnPagesAtOnce();
  ~ReturnPagesAtOnce();
  ReturnPagesAtOnce(const ReturnPagesAtOnce&) = delete;
  ReturnPagesAtOnce& operator=(const ReturnPagesAtOnce&) = delete;
};

/// For a process that frees and takes megabytes all the time: mimalloc would give their pages back
/// in between, and each would fault again. Call it before other threads trim.
void KeepFreedPagesLonger();

}  // namespace martlet::base
