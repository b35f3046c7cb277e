#include "companion/tune/refusal.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include <absl/strings/str_cat.h>

#include "companion/doctor/threads.h"

namespace martlet::tune {

std::string WhyShared(host::Tree& tree, const host::Setup& setup) {
  if (host::IsContainer(tree)) return "this is a container";
  host::Exam exam(tree, setup);
  std::map<int64_t, int64_t> ticks_before;
  for (const doctor::Thread& thread : doctor::ReadThreads(exam)) {
    for (const char* name :
         {"qemu-system", "qemu-kvm", "kvm", "firecracker", "cloud-hyperviso", "VBoxHeadless",
          "containerd-shim", "conmon", "lxc-start", "systemd-nspawn", "kubelet", "k3s"}) {
      if (thread.name.starts_with(name))
        return absl::StrCat("virtual machines or containers run here (", name, ")");
    }
    ticks_before[thread.tid] = thread.ticks;
  }
  std::map<int, int64_t> used;
  for (const doctor::Thread& thread :
       doctor::ReadThreads(exam, absl::StrCat("/later", doctor::kThreadsFile))) {
    if (thread.pid == setup.pid || !host::Contains(setup.shard_cpus, thread.cpu)) continue;
    // A tick is one percent of a second.
    used[thread.cpu] += std::max<int64_t>(0, thread.ticks - ticks_before[thread.tid]);
    if (used[thread.cpu] > 10 * kWatchTime.count())
      return absl::StrCat("other programs use more than 10 % of CPU ", thread.cpu);
  }
  const host::Finding finding = exam.Conclude();
  return finding.state == host::State::kUnknown
             ? "cannot tell who else uses this host (" + finding.found + ")"
             : "";
}

}  // namespace martlet::tune
