#include "handover/rollback.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <fcntl.h>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/exec_pointers.h"
#include "base/out_of_memory.h"
#include "handover/execute.h"

namespace martlet::handover {
namespace {

// SIGURG is for the timeout: the server ignores the usual signals of timers.
constexpr std::array kFatalSignals = {SIGSEGV, SIGBUS,  SIGABRT, SIGILL,
                                      SIGFPE,  SIGTRAP, SIGSYS,  SIGURG};
constexpr size_t kReasonBytesMax = 1000;

enum class Rollback : uint8_t { kOff, kArmed, kUnderWay };

// All that the exec needs, because a signal handler cannot allocate.
struct PreparedExec {
  int binary = -1;
  char* const* argv = nullptr;
  std::vector<std::string> variables;
  std::vector<char*> envp;
  char* reason = nullptr;  // in the first variable
  timer_t timer = {};
  std::array<struct sigaction, kFatalSignals.size()> actions_before = {};
};

std::atomic<Rollback> rollback = Rollback::kOff;
PreparedExec* prepared = nullptr;

[[noreturn]] void AwaitExec() {
  for (;;) ::pause();
}

void OnFatalSignal(int signal) {
  if (signal == SIGURG) return RollBack("it has not taken over in time");
  RollBack(signal == SIGABRT ? "it has aborted" : "it has crashed");
  ::signal(signal, SIG_DFL);
  ::raise(signal);
}

}  // namespace

void ArmRollback(const Role& role, char* const* argv) {
  prepared = new PreparedExec{.binary = role.previous, .argv = argv};
  prepared->variables =
      Role{.kind = Role::Kind::kBack, .record = role.record, .binary = role.binary}.Environment();
  std::string& variable = prepared->variables.front();
  const size_t reason_at = variable.size();
  variable.append(kReasonBytesMax, '\0');
  prepared->reason = variable.data() + reason_at;
  prepared->envp = base::PointersTo(prepared->variables);
  rollback = Rollback::kArmed;

  base::SetBeforeEnd(RollBack);
  struct sigaction action {};
  action.sa_handler = OnFatalSignal;
  // A signal that is blocked during its handler would stay so in the previous binary.
  action.sa_flags = SA_NODEFER | SA_RESTART;
  for (size_t i = 0; i < kFatalSignals.size(); ++i)
    ::sigaction(kFatalSignals[i], &action, &prepared->actions_before[i]);
  // The mask outlasts an exec, so whoever started the process may have left them blocked.
  sigset_t fatal;
  ::sigemptyset(&fatal);
  for (const int signal : kFatalSignals) ::sigaddset(&fatal, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &fatal, nullptr);
  sigevent event = {};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = SIGURG;
  if (::timer_create(CLOCK_MONOTONIC, &event, &prepared->timer) != 0)
    return RollBack("it cannot create a timer: see ulimit -i");
  const itimerspec once = {.it_value = {.tv_sec = kTakeOverSeconds}};
  ::timer_settime(prepared->timer, 0, &once, nullptr);
}

void RollBack(std::string_view reason) {
  Rollback before = Rollback::kArmed;
  if (!rollback.compare_exchange_strong(before, Rollback::kUnderWay)) {
    if (before == Rollback::kUnderWay) AwaitExec();
    return;
  }
  std::copy_n(reason.begin(), std::min(reason.size(), kReasonBytesMax), prepared->reason);
  // The previous binary runs from its descriptor, and does not know its number.
  ::fcntl(prepared->binary, F_SETFD, FD_CLOEXEC);
  ExecuteFile(prepared->binary, prepared->argv, prepared->envp.data());
  rollback = Rollback::kOff;
}

void DisarmRollback() {
  Rollback before = Rollback::kArmed;
  if (!rollback.compare_exchange_strong(before, Rollback::kOff)) {
    if (before == Rollback::kUnderWay) AwaitExec();
    return;
  }
  ::timer_delete(prepared->timer);
  for (size_t i = 0; i < kFatalSignals.size(); ++i)
    ::sigaction(kFatalSignals[i], &prepared->actions_before[i], nullptr);
  base::SetBeforeEnd(nullptr);
  ::close(prepared->binary);
  delete std::exchange(prepared, nullptr);
}

}  // namespace martlet::handover
