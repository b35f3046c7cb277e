#include "base/alarm.h"

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <optional>

#include "base/out_of_memory.h"

namespace martlet::base {
namespace {

// The server ignores the usual signals of timers.
constexpr int kAlarmSignal = SIGURG;
// Standard error may block, too. Then the second signal ends the process without a word.
constexpr time_t kSecondSignalSeconds = 10;

std::optional<timer_t> alarm_timer;
std::atomic<const char*> alarm_reason = nullptr;

void OnAlarm(int /*signal*/) {
  if (const char* const reason = alarm_reason.exchange(nullptr)) EndWithReason(reason);
  std::_Exit(1);
}

}  // namespace

bool SetAlarm(std::chrono::seconds delay, const char* reason) {
  ClearAlarm();
  sigevent event = {};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = kAlarmSignal;
  timer_t timer = {};
  if (::timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) return false;
  alarm_timer = timer;
  alarm_reason = reason;
  struct sigaction action {};
  action.sa_handler = OnAlarm;
  // A signal that is blocked during its handler would stay so after an exec from there.
  action.sa_flags = SA_NODEFER | SA_RESTART;
  ::sigaction(kAlarmSignal, &action, nullptr);
  const itimerspec times = {.it_interval = {.tv_sec = kSecondSignalSeconds},
                            .it_value = {.tv_sec = delay.count()}};
  return ::timer_settime(timer, 0, &times, nullptr) == 0;
}

void ClearAlarm() {
  if (!alarm_timer) return;
  ::timer_delete(*alarm_timer);
  alarm_timer.reset();
  std::signal(kAlarmSignal, SIG_DFL);
}

}  // namespace martlet::base
