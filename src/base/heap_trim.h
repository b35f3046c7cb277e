// Returns freed memory to the system.
#pragma once

namespace martlet::base {

/// Allocators keep freed memory for later allocations; this releases it. The cost depends on the
/// number of heap pages: 0.3 ms with a million subscriptions, 2 ms after they have been removed.
///
/// Thread: any. With mimalloc each thread has a heap of its own, and this trims the caller's.
void TrimHeap();

/// For a process that frees and takes megabytes all the time: mimalloc would give their pages back
/// in between, and each would fault again. Call it before other threads trim.
void KeepFreedPagesLonger();

}  // namespace martlet::base
