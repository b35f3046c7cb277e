#include "companion/doctor/live_tree.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <set>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "base/cpu_mask.h"
#include "base/net_address.h"
#include "companion/doctor/netlink.h"
#include "companion/doctor/threads.h"
#include "io/probe.h"

namespace martlet::doctor {
namespace {

struct RingProbe {
  int error = 0;
  std::string modes;
};

RingProbe ProbeRing() {
  constexpr unsigned kUnregisterNapi = 28;  // harmless, and as old as busy polling
  io_uring ring{};
  io::Features has;
  if (const int result = io::OpenRing(8, 16, {}, &ring, &has); result < 0) return {-result};
  const bool polls =
      ::syscall(SYS_io_uring_register, ring.ring_fd, kUnregisterNapi, nullptr, 1) == 0;
  io_uring_queue_exit(&ring);
  return {0, absl::StrCat("deferred_task_work ", has.deferred_task_work, "\nmultishot_receive ",
                          has.multishot_receive, "\nbusy_poll ", polls, "\nring_messages ",
                          has.ring_messages, "\nmin_wait ", has.min_wait, "\nreceive_cap ",
                          has.receive_cap)};
}

absl::StatusOr<std::string> ClockError() {
  timex clock{};
  if (::adjtimex(&clock) < 0) return host::SystemError("adjtimex", errno);
  if ((clock.status & STA_UNSYNC) != 0) return "unsynchronized";
  const long offset = clock.offset / ((clock.status & STA_NANO) != 0 ? 1000 : 1);
  return std::to_string(std::max({offset, -offset, clock.esterror}));
}

absl::StatusOr<std::string> NetworkNamespace() {
  struct stat info = {};
  if (::stat("/proc/self/ns/net", &info) != 0) return host::SystemError("/proc/self/ns/net", errno);
  return std::to_string(info.st_ino);
}

// Empty for anything but IPv4 and IPv6.
std::string NumericHost(const sockaddr* address) {
  if (address == nullptr || (address->sa_family != AF_INET && address->sa_family != AF_INET6))
    return "";
  char text[NI_MAXHOST] = "";
  ::getnameinfo(address, address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6),
                text, sizeof text, nullptr, 0, NI_NUMERICHOST);
  return text;
}

void AddHardware(const std::string& interface, std::set<std::string>& cards) {
  constexpr std::string_view kLower = "lower_";
  for (const std::string& name :
       host::FileTree().List("/sys/class/net/" + interface).value_or(host::Texts())) {
    if (name == "device" && host::IsPlainName(interface)) cards.insert(interface);
    if (name.starts_with(kLower)) AddHardware(name.substr(kLower.size()), cards);
  }
}

}  // namespace

void LiveTree::Sample(const host::Texts& paths, std::chrono::seconds interval) {
  decltype(samples_) samples;
  samples_.clear();
  for (const std::string& path : paths) samples[path] = Read(path);
  std::this_thread::sleep_for(interval);
  for (const std::string& path : paths) samples["/later" + path] = Read(path);
  samples_ = std::move(samples);
}

absl::StatusOr<std::string> LiveTree::Read(const std::string& path) {
  if (const auto sample = samples_.find(path); sample != samples_.end()) return sample->second;
  if (!path.starts_with("/martlet/")) return FileTree::Read(path);
  if (path == kThreadsFile) return ListThreads(*this);
  if (path == "/martlet/ring/error") return std::to_string(ProbeRing().error);
  if (path == "/martlet/ring/modes") return ProbeRing().modes;
  if (path == "/martlet/clock_error_us") return ClockError();
  if (path == "/martlet/network_namespace") return NetworkNamespace();
  const host::Texts parts = host::Split(path, "/");
  if (const CardSetting* setting = CardSettingAt(path)) return ReadCardSetting(parts[2], *setting);
  if (parts.size() == 4 && parts[3] == "interrupts") return ReadCardInterrupts(parts[2]);
  if (parts.size() == 3 && parts[1] == "allowed_cpus") {
    // systemd enables the cpuset controller only while some unit uses it.
    absl::StatusOr<std::string> cpus =
        FileTree::Read("/sys/fs/cgroup/" + parts[2] + "/cpuset.cpus");
    if (absl::IsNotFound(cpus.status()) && List("/sys/fs/cgroup/" + parts[2]).ok()) return "";
    return cpus;
  }
  return host::SystemError(path, ENOENT);
}

host::Texts CounterFiles(const host::Texts& cards) {
  host::Texts paths = {"/proc/stat", "/proc/interrupts", "/proc/net/softnet_stat"};
  for (const std::string& card : cards) {
    paths.push_back("/sys/class/net/" + card + "/statistics/rx_missed_errors");
    paths.push_back("/sys/class/net/" + card + "/statistics/rx_dropped");
  }
  return paths;
}

host::Texts CardsOf(const std::string& address) {
  const absl::StatusOr<base::SocketAddress> resolved = base::ResolveListen(address, 1);
  ifaddrs* first = nullptr;
  if (!resolved.ok() || ::getifaddrs(&first) != 0) return {};
  const std::string wanted = NumericHost(resolved->get());
  std::set<std::string> interfaces;
  std::set<std::string> hardware;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    const std::string own = NumericHost(one->ifa_addr);
    if (own.empty() || (one->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) continue;
    if (own != wanted && ((wanted != "0.0.0.0" && wanted != "::") || own.starts_with("fe80:")))
      continue;
    const std::string label = one->ifa_name;
    const std::string name = label.substr(0, label.find(':'));
    if (host::IsPlainName(name)) interfaces.insert(name);
    AddHardware(name, hardware);
  }
  ::freeifaddrs(first);
  const std::set<std::string>& cards = hardware.empty() ? interfaces : hardware;
  return {cards.begin(), cards.end()};
}

host::Cpus AffinityOf(int pid) {
  std::set<int> cpus;
  for (const std::string& tid :
       host::FileTree().List(absl::StrCat("/proc/", pid, "/task")).value_or(host::Texts())) {
    const auto thread = static_cast<pid_t>(host::ParseNumber(tid).value_or(-1));
    for (const int cpu : base::CpuMask::OfThread(thread).Cpus()) cpus.insert(cpu);
  }
  return {cpus.begin(), cpus.end()};
}

}  // namespace martlet::doctor
