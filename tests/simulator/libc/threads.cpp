// Clocks, threads and locks.
#include <linux/futex.h>
#include <pthread.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "libc/wrap.h"

namespace martlet::simulator {
namespace {

Time ClockOffset(clockid_t clock) {
  if (clock != CLOCK_REALTIME) return 1000 * kSecond;
  return kEpoch + (CurrentGroup() ? Process::Current().host.wall_clock_offset : 0);
}

int Lock(pthread_mutex_t* mutex) {
  while (mutex->__data.__lock != 0) Wait(mutex);
  mutex->__data.__lock = 1;
  return 0;
}

int Unlock(pthread_mutex_t* mutex) {
  mutex->__data.__lock = 0;
  if (CurrentThread() != nullptr) Wake(mutex, 1);
  return 0;
}

int AwaitCondition(pthread_cond_t* condition, pthread_mutex_t* mutex, Time deadline) {
  Unlock(mutex);
  const bool is_woken = Wait(condition, deadline);
  Lock(mutex);
  return is_woken ? 0 : ETIMEDOUT;
}

}  // namespace

WRAP(clock_gettime, int, clockid_t clock, timespec* time) {
  Spend(100);  // so that work in slices of time ends
  const bool is_cpu = clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID;
  const Time value = is_cpu ? 0 : Now() + ClockOffset(clock);
  *time = {value / kSecond, value % kSecond};
  return 0;
}

WRAP(time, time_t, time_t* copy) {
  const time_t seconds = (Now() + ClockOffset(CLOCK_REALTIME)) / kSecond;
  return copy == nullptr ? seconds : *copy = seconds;
}

WRAP(localtime_r, tm*, const time_t* time, tm* parts) { return ::gmtime_r(time, parts); }

WRAP(nanosleep, int, const timespec* time, timespec*) {
  Sleep(ToTime(*time));
  return 0;
}

WRAP(clock_nanosleep, int, clockid_t, int, const timespec* time, timespec* rest) {
  return ::nanosleep(time, rest);
}

WRAP(usleep, int, useconds_t microseconds) {
  Sleep(microseconds * kMicrosecond);
  return 0;
}

WRAP(sched_yield, int) { return ::usleep(0); }

WRAP(pause, int) { return Wait(nullptr); }

WRAP(pthread_create, int, Thread** thread, const void*, void* (*run)(void*), void* argument) {
  const KernelScope kernel;  // the record of a thread is never freed
  *thread = StartThread(&Process::Current(), [=] { run(argument); });
  return 0;
}

WRAP(pthread_join, int, Thread* thread, void**) {
  Join(thread);
  return 0;
}

WRAP(pthread_self, Thread*) { return CurrentThread(); }
WRAP(pthread_detach, int) { return 0; }
WRAP(pthread_setname_np, int) { return 0; }
WRAP(pthread_setschedparam, int) { return EPERM; }

WRAP(__cxa_thread_atexit_impl, int, void (*destroy)(void*), void* object, void*) {
  AtThreadExit([=] { destroy(object); });
  return 0;
}

WRAP(pthread_mutex_lock, int, pthread_mutex_t* mutex) { return Lock(mutex); }
WRAP(pthread_mutex_unlock, int, pthread_mutex_t* mutex) { return Unlock(mutex); }

WRAP(pthread_once, int, pthread_once_t* state, void (*run)()) {
  constexpr int kRunning = 1;
  constexpr int kDone = 2;
  while (*state == kRunning) Wait(state);
  if (*state == kDone) return 0;
  *state = kRunning;
  run();
  *state = kDone;
  if (CurrentThread() != nullptr) Wake(state);
  return 0;
}

WRAP(pthread_cond_wait, int, pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return AwaitCondition(condition, mutex, kNever);
}

WRAP(pthread_cond_clockwait, int, pthread_cond_t* condition, pthread_mutex_t* mutex,
     clockid_t clock, const timespec* deadline) {
  return AwaitCondition(condition, mutex, ToTime(*deadline) - ClockOffset(clock));
}

// A libstdc++ that was built for an old glibc waits with this call.
WRAP(pthread_cond_timedwait, int, pthread_cond_t* condition, pthread_mutex_t* mutex,
     const timespec* deadline) {
  return AwaitCondition(condition, mutex, ToTime(*deadline) - ClockOffset(CLOCK_REALTIME));
}

WRAP(pthread_cond_signal, int, pthread_cond_t* condition) {
  Wake(condition, 1);
  return 0;
}

WRAP(pthread_cond_broadcast, int, pthread_cond_t* condition) {
  Wake(condition);
  return 0;
}

// Only entropy for Rust, and futexes without a timeout for std::latch.
WRAP(syscall, long, long number, int* address, unsigned operation, int value) {
  if (number == SYS_getrandom) return ::getrandom(address, /*bytes*/ operation, 0);
  if (number != SYS_futex) return ToErrno(-ENOSYS);
  if ((operation & FUTEX_CMD_MASK) == FUTEX_WAKE) {
    Wake(address);
  } else if (*address == value) {
    Wait(address);
  }
  return 0;
}

}  // namespace martlet::simulator
