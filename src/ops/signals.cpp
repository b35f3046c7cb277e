#include "ops/signals.h"

#include <cerrno>
#include <csignal>
#include <sys/signalfd.h>
#include <unistd.h>

#include "ops/upgrade_request.h"

namespace martlet::ops {

namespace {

void MaskDeferredSignals(int how) {
  sigset_t deferred;
  sigemptyset(&deferred);
  for (const int signal : {SIGHUP, SIGTERM, SIGUSR1, SIGUSR2}) sigaddset(&deferred, signal);
  pthread_sigmask(how, &deferred, nullptr);
}

}  // namespace

void DeferSignals() { MaskDeferredSignals(SIG_BLOCK); }
void AllowSignals() { MaskDeferredSignals(SIG_UNBLOCK); }

absl::StatusOr<base::UniqueFd> BlockAndWatchSignals() {
  sigset_t handled;
  sigemptyset(&handled);
  for (const int signal : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, UpgradeSignal()}) {
    sigaddset(&handled, signal);
  }
  const int error = pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot block signals");
  for (const int signal : {SIGPIPE, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGXCPU, SIGXFSZ, SIGPWR}) {
    std::signal(signal, SIG_IGN);
  }
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; ++signal) {
    if (signal != UpgradeSignal()) std::signal(signal, SIG_IGN);
  }
  base::UniqueFd fd(::signalfd(-1, &handled, SFD_NONBLOCK | SFD_CLOEXEC));
  if (!fd) return absl::ErrnoToStatus(errno, "cannot watch signals");
  return fd;
}

int NextSignal(int signal_fd, uint32_t* value) {
  signalfd_siginfo info;
  const ssize_t bytes = ::read(signal_fd, &info, sizeof info);
  if (bytes != sizeof info) return 0;
  if (value != nullptr)
    *value = info.ssi_code == SI_QUEUE ? static_cast<uint32_t>(info.ssi_int) : 0;
  return static_cast<int>(info.ssi_signo);
}

std::string_view SignalName(int signal) {
  switch (signal) {
    case SIGHUP:
      return "hangup";
    case SIGINT:
      return "interrupt";
    case SIGQUIT:
      return "quit";
    case SIGTERM:
      return "terminated";
    case SIGUSR1:
      return "user defined signal 1";
    default:
      return "user defined signal 2";
  }
}

}  // namespace martlet::ops
