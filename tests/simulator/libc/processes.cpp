// Processes, signals, entropy and facts of the host.
#include <algorithm>
#include <array>
#include <csignal>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <map>
#include <sched.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <openssl/evp.h>
#include <openssl/rand.h>

#include "libc/wrap.h"
#include "os/chance.h"
#include "os/trace.h"

namespace martlet::simulator {

DECLARE_REAL(getauxval, RealGetAuxval);
DECLARE_REAL(getenv, RealGetEnv);
DECLARE_REAL(PKCS5_PBKDF2_HMAC, RealPbkdf2);
DECLARE_REAL(sysconf, RealSysconf);

namespace {

std::map<const void*, std::vector<std::pair<int, int>>> spawn_actions;

std::vector<std::string> Texts(char* const* list) {
  std::vector<std::string> texts;
  while (*list != nullptr) texts.emplace_back(*list++);
  return texts;
}

void FillRandomly(char* into, size_t bytes) {
  std::generate_n(into, bytes, [] { return static_cast<char>(OsChance().Bits()); });
}

}  // namespace

WRAP(getpid, int) { return Process::Current().pid; }
WRAP(gettid, int) { return Process::Current().pid; }
WRAP(geteuid, int) { return 1000; }
WRAP(_Exit, void, int code) { Process::Current().Exit(W_EXITCODE(code, 0)); }

WRAP(getenv, char*, const char* name) {
  return CurrentGroup() == nullptr ? RealGetEnv(name) : Process::Current().Variable(name);
}

WRAP(getauxval, uintptr_t, unsigned long type) {
  return type == AT_EXECFN ? reinterpret_cast<uintptr_t>(kProgramPath) : RealGetAuxval(type);
}

// It follows only an fexecve() that has failed, and keeps its errno.
WRAP(execve, int) { return -1; }

WRAP(fexecve, int, int, char* const* arguments, char* const* variables) {
  Process::Current().Execute(Texts(arguments), Texts(variables));
  return 0;
}

WRAP(posix_spawn_file_actions_adddup2, int, const void* actions, int from, int to) {
  spawn_actions[actions].emplace_back(from, to);
  return 0;
}

WRAP(posix_spawn, int, pid_t* pid, const char*, const void* actions, const void*,
     char* const* arguments, char* const* variables) {
  Process& child = Process::Add(Process::Current().host);
  child.Open(FileAt(STDIN_FILENO), false);
  for (const auto& [from, to] : std::exchange(spawn_actions[actions], {}))
    child.OpenAs(to, {FileAt(from)});
  child.Execute(Texts(arguments), Texts(variables));
  *pid = child.pid;
  return 0;
}

WRAP(waitpid, pid_t, pid_t pid, int* status, int options) {
  const Process& child = Process::Find(pid);
  while (!child.exit_status) {
    if (options == WNOHANG) return 0;
    Wait(&child);
  }
  if (status != nullptr) *status = *child.exit_status;
  return pid;
}

// The check of an upgrade answers with it. The simulator's own output uses fprintf().
WRAP(printf, int, const char* format, ...) {
  std::array<char, 1024> text;
  va_list arguments;
  va_start(arguments, format);
  std::vsnprintf(text.data(), text.size(), format, arguments);
  va_end(arguments);
  return static_cast<int>(::write(STDOUT_FILENO, text.data(), std::strlen(text.data())));
}

WRAP(kill, int, pid_t pid, int signal) {
  Process& process = Process::Find(pid);
  signal == SIGKILL ? process.Exit(SIGKILL) : process.signals->Add(signal);
  return 0;
}

WRAP(signalfd, int) { return Process::Current().Open(Process::Current().signals); }

// Handlers and alarms only end or roll back a process that has failed, and that fails the run.
WRAP(sigaction, int) { return 0; }
WRAP(signal, void*) { return nullptr; }
WRAP(pthread_sigmask, int) { return 0; }
WRAP(timer_create, int) { return 0; }
WRAP(timer_settime, int) { return 0; }
WRAP(timer_delete, int) { return 0; }

WRAP(RAND_bytes, int, char* into, int bytes) {
  FillRandomly(into, static_cast<size_t>(bytes));
  return 1;
}

WRAP(RAND_priv_bytes, int, unsigned char* into, int bytes) { return ::RAND_bytes(into, bytes); }

WRAP(getrandom, size_t, char* into, size_t bytes) {
  FillRandomly(into, bytes);
  return bytes;
}

WRAP(randombytes_buf, void, char* into, size_t bytes) { FillRandomly(into, bytes); }
// std::random_device
WRAP(_ZNSt13random_device9_M_getvalEv, unsigned) {
  return static_cast<unsigned>(OsChance().Bits());
}

// One round, or it would take most of a run with encryption.
WRAP(PKCS5_PBKDF2_HMAC, int, const char* password, int password_bytes, const unsigned char* salt,
     int salt_bytes, int, const EVP_MD* digest, int key_bytes, unsigned char* key) {
  return RealPbkdf2(password, password_bytes, salt, salt_bytes, 1, digest, key_bytes, key);
}

// One CPU, so that shards do not spin.
WRAP(sched_getaffinity, int, pid_t, size_t bytes, cpu_set_t* cpus) {
  CPU_ZERO_S(bytes, cpus);
  CPU_SET_S(0, bytes, cpus);
  return 0;
}

WRAP(sched_setaffinity, int) { return 0; }
WRAP(sched_setscheduler, int) { return 0; }
WRAP(sched_getscheduler, int) { return SCHED_OTHER; }
WRAP(setpriority, int) { return 0; }
WRAP(prctl, int) { return 0; }
WRAP(setrlimit64, int) { return 0; }
WRAP(sysconf, long, int name) { return name == _SC_PHYS_PAGES ? 1 << 20 : RealSysconf(name); }

WRAP(getrlimit64, int, int resource, rlimit* limit) {
  limit->rlim_cur = limit->rlim_max = resource == RLIMIT_NOFILE ? 65536 : RLIM_INFINITY;
  return 0;
}

WRAP(getrusage, int, int, rusage* usage) {
  *usage = {};
  return 0;
}

WRAP(uname, int, utsname* names) {
  *names = {"Linux", "", "6.1.0"};
  Process::Current().host.name.copy(names->nodename, sizeof names->nodename - 1);
  return 0;
}

// These would reach the real host.
WRAP(poll, int) { Fail("not simulated", "poll"); }
WRAP(remove, int) { Fail("not simulated", "remove"); }
WRAP(rmdir, int) { Fail("not simulated", "rmdir"); }
WRAP(truncate, int) { Fail("not simulated", "truncate"); }
WRAP(link, int) { Fail("not simulated", "link"); }
WRAP(symlink, int) { Fail("not simulated", "symlink"); }
WRAP(chdir, int) { Fail("not simulated", "chdir"); }
WRAP(fchmodat, int) { Fail("not simulated", "fchmodat"); }
WRAP(utimensat, int) { Fail("not simulated", "utimensat"); }
WRAP(sendfile, int) { Fail("not simulated", "sendfile"); }
WRAP(gethostname, int) { Fail("not simulated", "gethostname"); }
WRAP(mlockall, int) { Fail("not simulated", "mlockall"); }
WRAP(io_uring_queue_init_params, int) { Fail("not simulated", "io_uring_queue_init_params"); }
WRAP(chmod, int) { Fail("not simulated", "chmod"); }
WRAP(sigqueue, int) { Fail("not simulated", "sigqueue"); }

}  // namespace martlet::simulator
