// The only place that asks the system what time it is.
#pragma once

#include <cstdint>
#include <ctime>

namespace martlet::base {

/// Nanoseconds of the monotonic clock.
inline uint64_t MonotonicNanoseconds() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

/// Nanoseconds since 1970 by the system's wall clock, which may jump.
inline int64_t UnixNanoseconds() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

/// Nanoseconds since the machine started, with the time for which it was suspended.
inline uint64_t BootNanoseconds() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

/// CPU time that all threads of the process have used, in nanoseconds. A system call.
inline uint64_t ProcessCpuNanoseconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<uint64_t>(used.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(used.tv_nsec);
}

/// The time of day, for log lines.
inline timespec WallTime() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return now;
}

/// CPU time that the calling thread has used, in nanoseconds. A system call.
inline uint64_t ThreadCpuNanoseconds() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return static_cast<uint64_t>(used.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(used.tv_nsec);
}

}  // namespace martlet::base
