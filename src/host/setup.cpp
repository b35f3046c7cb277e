#include "host/setup.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include <absl/strings/str_cat.h>

#include "base/cpu_list.h"
#include "host/cpu_plan.h"

namespace martlet::host {

Cpus Setup::UsedCpus() const {
  Cpus cpus = shard_cpus;
  std::sort(cpus.begin(), cpus.end());
  cpus.erase(std::unique(cpus.begin(), cpus.end()), cpus.end());
  return cpus;
}

std::string Setup::ProcessFile(const char* name) const {
  return absl::StrCat("/proc/", pid == 0 ? "self" : std::to_string(pid), "/", name);
}

Setup SetupOf(const Options& options, const Cpus& affinity, Tree& tree) {
  const TuningOptions& tuning = options.tuning;
  Setup setup{.profile = options.profile,
              .shard_cpus = tuning.shard_cpus,
              .control_cpus = tuning.control_cpus,
              .affinity = affinity,
              .placed = !tuning.shard_cpus.empty(),
              .busy_poll = tuning.busy_poll.count() > 0,
              .lock_memory = tuning.lock_memory,
              .reserved_huge_pages = tuning.huge_pages == HugePages::kReserved,
              .realtime_priority = tuning.realtime_priority,
              .max_connections = std::clamp<int64_t>(options.max_connections, 0, INT32_MAX)};
  // The quota of a server that is yet to start is unknown, and one that runs has its shards.
  if (!setup.placed) setup.shard_cpus = PlanCpus(options, affinity, /*quota=*/0).shard_cpus;
  if (setup.control_cpus.empty()) {
    const auto listed = [&tree](const char* path) {
      return base::ParseCpuList(tree.Read(path).value_or("")).value_or(Cpus());
    };
    setup.control_cpus = Without(listed("/sys/devices/system/cpu/online"),
                                 listed("/sys/devices/system/cpu/isolated"));
  }
  setup.control_cpus = Without(setup.control_cpus, setup.shard_cpus);
  std::sort(setup.control_cpus.begin(), setup.control_cpus.end());
  return setup;
}

bool IsVirtualMachine(Tree& tree) {
  // Feature 0x9F of x86 is "hypervisor". /proc/cpuinfo says the same, but is slow with many CPUs.
  const std::string features = tree.Read("/sys/devices/system/cpu/modalias").value_or("");
  if (features.starts_with("cpu:type:x86")) return Mentions(features, ",009F");
  const std::string product = tree.Read("/sys/class/dmi/id/product_name").value_or("");
  const std::string vendor = tree.Read("/sys/class/dmi/id/sys_vendor").value_or("");
  return Mentions(product, "Virtual") || vendor == "QEMU" || vendor == "Google" ||
         (vendor == "Amazon EC2" && !Mentions(product, "metal")) ||
         tree.Read("/sys/hypervisor/type").ok();
}

bool IsContainer(Tree& tree) {
  return tree.Read("/.dockerenv").ok() || tree.Read("/run/.containerenv").ok() ||
         tree.Read("/run/systemd/container").ok() || tree.List("/run/secrets/kubernetes.io").ok();
}

}  // namespace martlet::host
