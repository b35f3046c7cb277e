#include "companion/doctor/latency_probe.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <fcntl.h>
#include <functional>
#include <latch>
#include <optional>
#include <sched.h>
#include <string>
#include <sys/prctl.h>
#include <thread>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "base/cpus.h"
#include "base/unique_fd.h"
#include "io/loop.h"

namespace martlet::doctor {
namespace {

bool MoveTo(int cpu) { return base::PinThisThread(cpu) == 0; }

// Calls `sample`, which returns nanoseconds, at least once and until the time is over.
Delay SampleFor(uint64_t duration_ns, const std::function<uint64_t()>& sample) {
  std::vector<uint64_t> delays;
  const uint64_t end = base::MonotonicNanoseconds() + duration_ns;
  do {
    delays.push_back(sample());
  } while (base::MonotonicNanoseconds() < end);
  std::sort(delays.begin(), delays.end());
  const auto at = [&](size_t percent) {
    return static_cast<double>(delays[delays.size() * percent / 100]) / 1000;
  };
  return {at(50), at(99)};
}

int64_t WaitedForCpuNanoseconds() {
  const host::Texts words =
      host::Split(host::FileTree().Read("/proc/thread-self/schedstat").value_or(""));
  return words.size() > 1 ? host::ParseNumber(words[1]).value_or(0) : 0;
}

int64_t InterruptsOn(int cpu) {
  int64_t count = 0;
  size_t column = 0;
  for (const std::string& line :
       host::Split(host::FileTree().Read("/proc/interrupts").value_or(""), "\n")) {
    const host::Texts words = host::Split(line);
    if (column == 0)
      column =
          static_cast<size_t>(std::ranges::find(words, absl::StrCat("CPU", cpu)) - words.begin()) +
          1;
    if (column < words.size()) count += host::ParseNumber(words[column]).value_or(0);
  }
  return count;
}

std::optional<int64_t> FirmwareInterruptsOn(int cpu) {
  constexpr off_t kSmiCountRegister = 0x34;
  const base::UniqueFd fd(
      ::open(absl::StrCat("/dev/cpu/", cpu, "/msr").c_str(), O_RDONLY | O_CLOEXEC));
  int64_t count = 0;
  if (!fd || ::pread(fd.get(), &count, sizeof count, kSmiCountRegister) != sizeof count) return {};
  return count;
}

void MeasureStolenTime(uint64_t duration_ns, CpuLatency& latency) {
  constexpr uint64_t kGapNanosecondsMin = 5000;
  const std::optional<int64_t> firmware = FirmwareInterruptsOn(latency.cpu);
  const int64_t interrupts = InterruptsOn(latency.cpu);
  const int64_t waited = WaitedForCpuNanoseconds();
  const uint64_t begin = base::MonotonicNanoseconds();
  uint64_t last = begin;
  uint64_t stolen = 0;
  uint64_t longest = 0;
  while (last - begin <= duration_ns) {
    const uint64_t gap = base::MonotonicNanoseconds() - last;
    last += gap;
    if (gap <= kGapNanosecondsMin) continue;
    ++latency.gaps;
    stolen += gap;
    longest = std::max(longest, gap);
  }
  const double percent = 100 / static_cast<double>(last - begin);
  latency.stolen_percent = static_cast<double>(stolen) * percent;
  latency.threads_percent = std::min(
      latency.stolen_percent, static_cast<double>(WaitedForCpuNanoseconds() - waited) * percent);
  latency.longest_gap_us = static_cast<double>(longest) / 1000;
  latency.interrupts = InterruptsOn(latency.cpu) - interrupts;
  if (firmware)
    latency.firmware_interrupts = FirmwareInterruptsOn(latency.cpu).value_or(*firmware) - *firmware;
}

// Returns by how much it overslept.
uint64_t SleepOneMillisecond() {
  constexpr uint64_t kSecond = 1'000'000'000;
  const uint64_t due = base::MonotonicNanoseconds() + kSecond / 1000;
  const timespec until{static_cast<time_t>(due / kSecond), static_cast<long>(due % kSecond)};
  ::clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, nullptr);
  return std::max(due, base::MonotonicNanoseconds()) - due;
}

/// Two threads that pass a number back and forth, and wait for it as shards do: asleep in their
/// loops, or awake by watching memory.
class RoundTrips {
 public:
  explicit RoundTrips(bool asleep) : asleep_(asleep) {}

  absl::StatusOr<Delay> Measure(int partner_cpu, uint64_t duration_ns) {
    std::thread partner([&] {
      MoveTo(partner_cpu);
      WithLoop(there_, [this](io::Loop& loop) { Echo(loop); });
    });
    Delay delay;
    WithLoop(here_, [&](io::Loop& loop) {
      delay = SampleFor(duration_ns, [&] { return Trip(loop); });
      Send(loop, there_, kLast);
    });
    partner.join();
    here_.status.Update(there_.status);
    if (!here_.status.ok()) return here_.status;
    return delay;
  }

 private:
  static constexpr uint64_t kLast = UINT64_MAX;
  struct alignas(64) End {
    std::atomic<uint64_t> inbox{0};
    io::Waker waker;  // both are written before `opened_`, and read after it
    absl::Status status;
  };

  void WithLoop(End& end, const std::function<void(io::Loop&)>& work) {
    std::string fallback;
    const auto loop = io::Loop::Create(
        {.submission_entries = 16, .completion_entries = 256, .receives = false}, &fallback);
    end.status = loop.status();
    if (loop.ok()) end.waker = (*loop)->waker();
    opened_.arrive_and_wait();
    if (here_.status.ok() && there_.status.ok()) work(**loop);
    done_.arrive_and_wait();  // the other thread may still be waking this loop
  }

  void Send(io::Loop& loop, End& to, uint64_t number) const {
    to.inbox = number;
    if (asleep_) loop.Wake(to.waker);
  }

  uint64_t Await(io::Loop& loop, const End& own, uint64_t previous) const {
    while (own.inbox == previous) {
      if (!asleep_) continue;
      loop.SubmitAndWait(-1);
      loop.RunCompletions();
    }
    return own.inbox;
  }

  void Echo(io::Loop& loop) {
    for (uint64_t number = 0; (number = Await(loop, there_, number)) != kLast;)
      Send(loop, here_, number);
  }

  uint64_t Trip(io::Loop& loop) {
    std::this_thread::sleep_for(std::chrono::microseconds(200));  // lets the partner fall asleep
    const uint64_t previous = here_.inbox;
    const uint64_t begin = base::MonotonicNanoseconds();
    Send(loop, there_, previous + 1);
    Await(loop, here_, previous);
    return base::MonotonicNanoseconds() - begin;
  }

  const bool asleep_;
  End here_;
  End there_;
  std::latch opened_{2};
  std::latch done_{2};
};

// Moves the calling thread while it tries.
std::optional<int> FindPartner(int cpu, const host::Setup& setup) {
  for (const host::Cpus* cpus : {&setup.control_cpus, &setup.affinity}) {
    for (const int other : *cpus) {
      if (other != cpu && MoveTo(other)) return other;
    }
  }
  return {};
}

absl::StatusOr<CpuLatency> MeasureOnThisThread(int cpu, const host::Setup& setup,
                                               uint64_t duration_ns) {
  const std::optional<int> partner = FindPartner(cpu, setup);
  if (!MoveTo(cpu))
    return absl::PermissionDeniedError(
        absl::StrCat("CPU ", cpu, " is offline or outside the cpuset of this process"));
  CpuLatency latency{.cpu = cpu};
  // Before the priority is raised: the kernel throttles a real-time thread that never sleeps.
  MeasureStolenTime(duration_ns / 2, latency);
  const sched_param priority{setup.realtime_priority};
  if (setup.realtime_priority > 0 &&
      ::sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &priority) != 0)
    return host::SystemError("realtime_priority", errno);
  ::prctl(PR_SET_TIMERSLACK, 1);
  latency.wake_up = SampleFor(duration_ns / 4, SleepOneMillisecond);
  if (!partner) return latency;
  for (const bool asleep : {true, false}) {
    const absl::StatusOr<Delay> delay = RoundTrips(asleep).Measure(*partner, duration_ns / 8);
    if (!delay.ok()) return delay.status();
    (asleep ? latency.ring_asleep : latency.ring_awake) = *delay;
  }
  return latency;
}

}  // namespace

absl::StatusOr<CpuLatency> MeasureCpu(int cpu, const host::Setup& setup,
                                      std::chrono::nanoseconds duration) {
  absl::StatusOr<CpuLatency> latency;
  std::thread([&] {
    latency = MeasureOnThisThread(cpu, setup, static_cast<uint64_t>(duration.count()));
  }).join();
  return latency;
}

}  // namespace martlet::doctor
