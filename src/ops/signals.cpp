#include "ops/signals.h"

#include <cerrno>
#include <csignal>
#include <sys/signalfd.h>
#include <unistd.h>

namespace martlet::ops {

void DeferSignals() {
  sigset_t deferred;
  sigemptyset(&deferred);
  for (const int signal : {SIGHUP, SIGTERM, SIGUSR1, SIGUSR2}) sigaddset(&deferred, signal);
  pthread_sigmask(SIG_BLOCK, &deferred, nullptr);
}

absl::StatusOr<base::UniqueFd> BlockAndWatchSignals() {
  sigset_t handled;
  sigemptyset(&handled);
  for (const int signal : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
    sigaddset(&handled, signal);
  }
  const int error = pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot block signals");
  for (const int signal : {SIGPIPE, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGXCPU, SIGXFSZ, SIGPWR}) {
    std::signal(signal, SIG_IGN);
  }
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; ++signal) std::signal(signal, SIG_IGN);
  base::UniqueFd fd(::signalfd(-1, &handled, SFD_NONBLOCK | SFD_CLOEXEC));
  if (!fd) return absl::ErrnoToStatus(errno, "cannot watch signals");
  return fd;
}

int NextSignal(int signal_fd) {
  signalfd_siginfo info;
  const ssize_t bytes = ::read(signal_fd, &info, sizeof info);
  return bytes == sizeof info ? static_cast<int>(info.ssi_signo) : 0;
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
