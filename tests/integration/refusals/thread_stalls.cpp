// A library for LD_PRELOAD that delays single threads of martlet-server at random, as a busy host
// does, without using a CPU. STALL_MS is the longest delay. Other programs are left alone.
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string_view>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

int64_t LongestStallUs() noexcept {
  const char* const ms = std::getenv("STALL_MS");  // NOLINT(concurrency-mt-unsafe)
  const bool is_server = std::string_view(program_invocation_short_name) == "martlet-server";
  return is_server && ms != nullptr ? 1000 * std::strtol(ms, nullptr, 10) : 0;
}

const int64_t kLongestStallUs = LongestStallUs();

void StallSometimes(const timespec& now) {
  constexpr int kReadingsPerStall = 70;
  constexpr int64_t kPeriodInStalls = 5;  // a busy thread still runs most of the time
  thread_local auto seed = static_cast<unsigned>(now.tv_nsec);
  thread_local int64_t not_before_us = 0;
  const int64_t now_us = now.tv_sec * 1'000'000 + now.tv_nsec / 1000;
  if (now_us < not_before_us || ::rand_r(&seed) % kReadingsPerStall != 0) return;
  const int64_t stall_us = ::rand_r(&seed) % kLongestStallUs;
  not_before_us = now_us + kPeriodInStalls * stall_us;
  const int error = errno;
  ::usleep(static_cast<useconds_t>(stall_us));
  errno = error;
}

}  // namespace

// The assembler name avoids a clash with the declaration of libc.
// NOLINTNEXTLINE(misc-use-internal-linkage)
int ReadClock(clockid_t clock, timespec* now) __asm__("clock_gettime");
int ReadClock(clockid_t clock, timespec* now) {
  if (kLongestStallUs > 0 && ::syscall(SYS_clock_gettime, CLOCK_MONOTONIC, now) == 0)
    StallSometimes(*now);
  return static_cast<int>(::syscall(SYS_clock_gettime, clock, now));
}
