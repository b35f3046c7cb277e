#include "base/memory_limit.h"

#include <algorithm>
#include <atomic>
#include <fstream>
#include <sys/resource.h>
#include <tuple>
#include <unistd.h>

#include "base/process_usage.h"

namespace martlet::base {

uint64_t MemoryLimit(const ControlGroupFiles& files) {
  uint64_t least = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                   static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0 && limit.rlim_cur > 0)
      least = std::min<uint64_t>(least, limit.rlim_cur);
  }
  VisitControlGroups("memory", files, [&](const std::string& folder, bool version_2) {
    const auto apply = [&](const char* name) {
      std::ifstream file(folder + name);
      uint64_t bytes = 0;
      if (file >> bytes) least = std::min(least, bytes);  // "max" is no number
    };
    apply(version_2 ? "/memory.max" : "/memory.limit_in_bytes");
    // Above this one the kernel does not kill the process, but slows it to a halt.
    if (version_2) apply("/memory.high");
  });
  return least;
}

uint64_t UsedMemory(uint64_t limit_bytes) {
  // The allocator maps so much at once.
  constexpr uint64_t kStepBytes = uint64_t{64} << 20;
  // What was resident once can be used again, although it stays mapped.
  static std::atomic<uint64_t> most_resident;
  // An upgrade moves memory streams into a file, but after a restart they must fit the heap.
  static std::atomic<uint64_t> most_private;
  const MemorySizes sizes = MeasureMemory();
  most_resident = std::max(most_resident.load(), sizes.resident);
  most_private = std::max(most_private.load(), sizes.resident - sizes.shared);
  uint64_t room = limit_bytes;
  for (const auto& [resource, mapped, reusable] :
       {std::tuple(RLIMIT_AS, sizes.mapped, most_resident.load()),
        {RLIMIT_DATA, sizes.data, most_private.load()}}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) != 0 || limit.rlim_cur == 0) continue;
    const uint64_t taken = mapped - std::min(mapped, reusable) + kStepBytes;
    room = std::min(room, std::max<uint64_t>(limit.rlim_cur, taken + kStepBytes) - taken);
  }
  return static_cast<uint64_t>(static_cast<double>(limit_bytes) / static_cast<double>(room) *
                               static_cast<double>(sizes.resident));
}

}  // namespace martlet::base
