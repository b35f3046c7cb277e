// Simulated time, and threads that take turns on the one real thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace martlet::simulator {

using Time = int64_t;
inline constexpr Time kMicrosecond = 1000;
inline constexpr Time kMillisecond = 1000 * kMicrosecond;
inline constexpr Time kSecond = 1000 * kMillisecond;
inline constexpr Time kNever = INT64_MAX;
/// The time of day at which a run begins.
inline constexpr Time kEpoch = 1'800'000'000 * kSecond;

struct HeapUse;
struct Thread;

/// The threads of a process.
class ThreadGroup {
 public:
  /// They never run again, and their stacks are not unwound. It does not return to one of them.
  void KillThreads();
  void SetFrozen(bool is_frozen);
  bool is_frozen() const { return is_frozen_; }

  /// How long a ready thread may wait for a CPU.
  Time latency_max = 50 * kMicrosecond;
  /// Since its last exec.
  HeapUse* heap_use = nullptr;

 private:
  friend struct Thread;

  std::vector<Thread*> threads_;
  std::vector<Thread*> held_;
  bool is_frozen_ = false;
};

Time Now();
/// Computing takes no time, except for this.
void Spend(Time time);
/// `event` runs outside of all threads, so it cannot wait.
void At(Time time, std::function<void()> event);
/// Runs threads and events until `main`, a thread without a group, returns.
void Simulate(std::function<void()> main);

/// Each has its own errno and thread-local variables. Clients have no group.
Thread* StartThread(ThreadGroup* group, std::function<void()> run);
void Join(Thread* thread);
/// Null in an event.
Thread* CurrentThread();
ThreadGroup* CurrentGroup();
void AtThreadExit(std::function<void()> run);

/// Until Wake() with that address. False: the deadline has come first.
bool Wait(const void* address, Time deadline = kNever);
void Wake(const void* address, size_t count = SIZE_MAX);
inline void Sleep(Time time) { Wait(nullptr, Now() + time); }
/// Lets others run now and then, as at any system call.
void MaybePreempt();

}  // namespace martlet::simulator
